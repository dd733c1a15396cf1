package gossip

import (
	"context"
	"errors"
	"io"
	"testing"

	"heartbeat/membership"
)

// detour passes streams on to a node, whose answers it holds back until then.
func detour(t *testing.T, to string, then <-chan struct{}) (address string) {
	t.Helper()
	ln, dial := listen(t, host, 0)
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			server, err := dial(t.Context(), "tcp", to)
			if err != nil {
				client.Close()
				continue
			}
			go io.Copy(server, client)
			go func() {
				defer client.Close()
				defer server.Close()
				<-then
				io.Copy(client, server)
			}()
		}
	}()
	return ln.Addr().String()
}

// A node that is ended while it joins may be known to the others already, though
// it knows nobody yet. They must hear its goodbye.
func TestLeaveWhileJoining(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := Local()
		c.Name, c.Port = "n1", 0
		seed := start(t, c)
		c.Name = "n2"
		n := start(t, c)
		answer := make(chan struct{})
		through := detour(t, seed.Self().Addr.String(), answer)
		ctx, cancel := context.WithCancel(t.Context())
		joined := make(chan error, 1)
		go func() {
			_, err := n.Join(ctx, []string{through})
			joined <- err
		}()
		eventually(t, func() error { return wantState(seed, "n2", membership.Alive) })
		cancel()
		if err := <-joined; !errors.Is(err, context.Canceled) {
			t.Errorf("Join: %v", err)
		}
		close(answer)
		if err := n.Leave(t.Context()); err != nil {
			t.Errorf("Leave: %v", err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		eventually(t, func() error { return wantState(seed, "n2", membership.Left) })
	})
}
