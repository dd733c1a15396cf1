package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"time"

	"heartbeat/gossip"
)

// A node runs twice. The second time it has no seed, and finds its cluster through its checkpoint.
func ExampleNode_Resume() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	cfg := gossip.Local()
	cfg.Name, cfg.Port = "n1", 0
	peer, err := gossip.Start(context.Background(), cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()

	cfg.Name = "n2"
	for _, seeds := range [][]string{{peer.Self().Addr.String()}, nil} {
		ctx, stop := context.WithTimeout(context.Background(), time.Minute)
		err := runWithCheckpoints(ctx, cfg, filepath.Join(dir, "checkpoint"), seeds, func(node *gossip.Node) {
			m, _ := node.View().Member("n1")
			fmt.Println("seeds:", len(seeds), "- n1 is", m.State)
			stop()
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// seeds: 1 - n1 is alive
	// seeds: 0 - n1 is alive
}

// runWithCheckpoints runs a node until ctx ends, and calls joined once it is a member.
func runWithCheckpoints(ctx context.Context, cfg gossip.Config, file string, seeds []string,
	joined func(*gossip.Node),
) error {
	saved, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	cfg.AwaitResume = true
	node, err := gossip.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	members, err := node.Resume(saved, gossip.ResumeOptions{})
	if err != nil {
		return err
	}
	go func() {
		if _, err := node.Rejoin(ctx, seeds, members, nil); err != nil {
			log.Print(err)
			return
		}
		joined(node)
	}()

	save := func() error { return gossip.WriteFileAtomic(file, node.Checkpoint(), 0o600) }
	for tick := time.Tick(10 * time.Second); ; {
		select {
		case <-tick:
			if err := save(); err != nil {
				log.Print(err)
			}
		case <-ctx.Done():
			node.PrepareLeave()
			return errors.Join(save(), node.Leave(context.Background()), save())
		}
	}
}
