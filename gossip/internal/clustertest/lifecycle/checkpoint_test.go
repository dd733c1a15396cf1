package lifecycle

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
)

func TestCheckpointRemembersMembers(t *testing.T) {
	for name, tt := range map[string]struct {
		run  func(*harness.Restarts)
		opts gossip.ResumeOptions
		want string
	}{
		"killed while still alone": {want: "n2=alive n3=alive", run: func(r *harness.Restarts) {
			r.Crash(0, 1, 2)
			r.Run(0)
			time.Sleep(time.Minute)
		}},
		"one has not returned yet": {want: "n2=alive n3=alive", run: func(r *harness.Restarts) {
			r.Crash(0, 1, 2)
			r.Run(0, 1)
			time.Sleep(5 * time.Second)
		}},
		"one has stayed down": {want: "n2=alive n3=failed", run: func(r *harness.Restarts) {
			r.Crash(0, 1, 2)
			r.Run(0, 1)
			time.Sleep(time.Minute)
		}},
		"it has long been in another cluster": {want: "other=alive", run: func(r *harness.Restarts) {
			r.Crash(0, 1, 2)
			r.Nodes = append(r.Nodes, r.Start("other", harness.HostAddr(9), false))
			r.Seeds = []string{harness.HostAddr(9)}
			r.Run(0)
			time.Sleep(time.Minute)
		}},
		"a missing member is pruned": {want: "n2=alive", run: func(r *harness.Restarts) {
			r.Crash(0, 1, 2)
			r.Run(0)
			if err := r.All[0].ForceLeave(r.T.Context(), "n3", true); err != nil {
				r.T.Fatal(err)
			}
		}},
		"a member returns during the leave": {want: "n2=alive n3=alive", run: func(r *harness.Restarts) {
			r.Stop(2)
			r.All[0].PrepareLeave()
			r.Run(2)
			time.Sleep(time.Second)
		}},
		"one has left":    {want: "n2=alive n3=left", run: func(r *harness.Restarts) { r.Stop(2) }},
		"only seeds":      {opts: gossip.ResumeOptions{SeedsOnly: true}, run: func(r *harness.Restarts) { r.Stop(2) }},
		"another cluster": {opts: gossip.ResumeOptions{NewCluster: true}, run: func(r *harness.Restarts) { r.Stop(2) }},
	} {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, 3, 5*time.Second)
				tt.run(r)
				r.Crash(0)
				if got := r.Remembered(0, tt.opts); got != tt.want {
					t.Errorf("n1 remembers %q, want %q", got, tt.want)
				}
			})
		})
	}
}

func TestNodeInANewClusterMissesNoFormerMember(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 4, time.Minute)
		r.Crash(3)
		time.Sleep(time.Minute)
		r.Stop(0)
		checkpoint := r.Saved[0].Checkpoint
		for _, opts := range []gossip.ResumeOptions{{NewCluster: true}, {AwaitMembers: true}} { // then after a crash
			n := r.Start("n1", "10.9.9.9:7946", false)
			if _, err := n.Resume(checkpoint, opts); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			if problems := n.Problems(); len(problems) > 0 || n.View().Len() > 1 {
				t.Errorf("with %+v, n1 lists %d members, and has the problems %v", opts, n.View().Len(), problems)
			}
			checkpoint = n.Checkpoint()
			n.Close()
		}
	})
}

func TestResumeRefusesUnusableCheckpoints(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 2, 0)
		r.Stop(1)
		good, n := r.Saved[1].Checkpoint, r.Start("n2", harness.HostAddr(1), false)
		defer n.Close()
		r.Edit = func(c *gossip.Config) { c.Cluster = "other" }
		stranger := r.Start("n2", harness.HostAddr(2), false)
		defer stranger.Close()
		for want, data := range map[string][]byte{
			"damaged":         {},
			"incomplete":      good[:len(good)-2],
			"newer release":   bytes.Replace(good, []byte(" 1 "), []byte(" 2 "), 1),
			`cluster "other"`: stranger.Checkpoint(),
		} {
			if _, err := n.Resume(data, gossip.ResumeOptions{}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got the error %v, want one with %q", err, want)
			}
		}
		if _, err := n.Resume(good, gossip.ResumeOptions{}); err != nil || !n.AwaitsReadmission() {
			t.Errorf("a good checkpoint has no effect after the errors: %v", err)
		}
		if _, err := n.Resume(good, gossip.ResumeOptions{}); err == nil {
			t.Error("the node resumes twice")
		}
	})
}
