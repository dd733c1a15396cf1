package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"sync"
	"time"

	"heartbeat/gossip"
)

// n1 starts a cluster, and n2 runs three times: with a seed, with only its checkpoint, and with a damaged checkpoint.
func ExampleNode_Resume() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	run := func(name string, seeds []string, work func(*gossip.Node)) {
		cfg := gossip.Local()
		cfg.Name, cfg.Port = name, 0
		ctx, stop := context.WithTimeout(context.Background(), time.Minute)
		defer stop()
		err := runWithCheckpoints(ctx, cfg, filepath.Join(dir, name), seeds, func(node *gossip.Node) {
			work(node)
			stop()
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	show := func(node *gossip.Node) {
		m, _ := node.View().Member("n1")
		fmt.Println("n1 is", m.State)
	}

	run("n1", nil, func(n1 *gossip.Node) {
		seeds := []string{n1.Self().Addr.String()}
		run("n2", seeds, show)
		run("n2", nil, show)
		if err := os.Truncate(filepath.Join(dir, "n2"), 40); err != nil {
			log.Fatal(err)
		}
		run("n2", seeds, show)
	})
	// Output:
	// n1 is alive
	// n1 is alive
	// n2 starts as a new node: cannot resume from the checkpoint: its checksum does not match: it is incomplete or was modified
	// n1 is alive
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
		fmt.Println(cfg.Name, "starts as a new node:", err)
		if err := os.Rename(file, file+".unusable"); err != nil { // a newer release may be able to read it
			return err
		}
	}
	go func() {
		if _, err := node.Rejoin(ctx, seeds, members, nil); err != nil {
			log.Print(err)
			return
		}
		joined(node)
	}()

	var saving sync.Mutex // or an older checkpoint could replace a newer one
	save := func() error {
		saving.Lock()
		defer saving.Unlock()
		return gossip.WriteFileAtomic(file, node.Checkpoint(), 0o600)
	}
	node.SaveCheckpoints(func(context.Context) error { return save() })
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
