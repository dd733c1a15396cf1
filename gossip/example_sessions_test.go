package gossip_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"heartbeat/gossip"
)

// One client disconnects in order. The other stops sending keepalives, so its session has to be released.
func ExampleNode_OpenSession() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := gossip.Local()
	cfg.Name, cfg.Port = "n1", 0
	node, err := gossip.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	for _, s := range []gossip.Session{{ID: "user-1", TTL: time.Hour}, {ID: "user-2", TTL: time.Second, Note: "seat 7"}} {
		if _, err := node.OpenSession(s); err != nil {
			log.Fatal(err)
		}
	}
	renewal, err := node.RenewSessions([]string{"user-1", "user-3"}, nil)
	fmt.Println("open again:", renewal.Unknown, err)
	found, err := node.FindSession(ctx, "user-1")
	fmt.Println("user-1 is at", found.Node, err)
	if err := node.CloseSession("user-1"); err != nil {
		log.Fatal(err)
	}
	var ev gossip.SessionEvent
	for !ev.Release {
		if ev, err = node.NextSessionEvent(ctx, ev.ID); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(ev.Session.ID, ev.Kind, "- release", ev.Session.Note)
	// Output:
	// open again: [user-3] <nil>
	// user-1 is at n1 <nil>
	// user-2 expired - release seat 7
}
