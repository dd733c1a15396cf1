package gossip_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"heartbeat/gossip"
)

// Leader election with a single voter. Use three or five in production.
func ExampleNode_Campaign() {
	dir, err := os.MkdirTemp("", "voter") // a real voter needs a directory that survives a reboot
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := gossip.Local()
	cfg.Name, cfg.Port = "n1", 0
	node, err := gossip.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	if err := node.OpenVoter(filepath.Join(dir, "voter")); err != nil { // on each voter, at every start
		log.Fatal(err)
	}
	if err := node.BootstrapVoters(ctx, 3*time.Second, "n1"); err != nil { // once per cluster
		log.Fatal(err)
	}
	lead, err := node.Campaign(ctx, "scheduler", gossip.CampaignOptions{})
	if err != nil {
		log.Fatal(err)
	}
	// Work until lead.Context() is done, and send lead.Term() with every write.
	fmt.Println("leading:", lead.Context().Err() == nil)
	if err := lead.Release(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println("leading:", lead.Context().Err() == nil)
	// Output:
	// leading: true
	// leading: false
}
