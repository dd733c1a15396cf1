package sessions

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/sessions/session"
	"heartbeat/simulator/testtier"
)

// claim takes the releases that are due now.
func (n *node) claim(most int, lease time.Duration) []session.Pending {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return n.Claim(ctx, most, lease)
}

// drain acknowledges the due releases of all nodes, and counts them by ID.
func (c *cluster) drain(released map[string]int) map[string]int {
	for _, n := range c.nodes {
		var done []session.Key
		for _, p := range n.claim(1e6, time.Minute) {
			released[p.Session.ID]++
			done = append(done, p.Key())
		}
		n.Settle(Outcome{Done: done})
	}
	return released
}

func (n *node) problems() (codes []string) {
	for _, p := range n.Problems() {
		codes = append(codes, p.Code)
	}
	return codes
}

// Nodes crash alone or all together, one at a time loses its disk, and one never returns. Whatever had a second to
// become durable is released, and nothing that was closed is.
func TestReleasesSurviveAnyCrashes(t *testing.T) {
	testtier.System(t)
	for seed := range uint64(4) {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			random, cfg := rand.New(rand.NewPCG(seed, 0)), testConfig
			cfg.Grace = 10 * time.Second
			c := newClusterWith(4, cfg, dir)
			defer c.end()
			names, released, ending := slices.Sorted(maps.Keys(c.nodes)), map[string]int{}, []string{}
			for round := range 8 {
				for _, name := range names {
					for i := range 5 {
						id := fmt.Sprintf("%s-%d-%d", name, round, i)
						open(t, c.nodes[name], id, time.Duration(1+random.IntN(40))*time.Second)
						ending = append(ending, id)
					}
					open(t, c.nodes[name], "closed"+name, time.Minute)
				}
				time.Sleep(time.Second)
				for _, name := range names {
					c.nodes[name].Close("closed" + name)
				}
				time.Sleep(1500 * time.Millisecond)
				victim := names[random.IntN(len(names))]
				down := []string{victim}
				if random.IntN(2) == 0 {
					down = names
				}
				for _, name := range down {
					c.kill(name, true)
				}
				if random.IntN(2) == 0 {
					_ = os.Remove(c.file(victim))
				}
				time.Sleep(time.Duration(random.IntN(20)) * time.Second)
				for _, name := range down {
					if round < 7 || name != victim {
						c.start(name)
					}
				}
				if time.Sleep(15 * time.Second); random.IntN(3) == 0 {
					c.drain(released)
				}
			}
			time.Sleep(2 * time.Minute)
			c.drain(released)
			for _, id := range ending {
				if released[id] == 0 {
					t.Errorf("seed %d: %s was never released", seed, id)
				}
			}
			if len(released) > len(ending) {
				t.Errorf("seed %d: %d closed sessions were released", seed, len(released)-len(ending))
			}
		})
	}
}

func TestAcknowledgedReleasesStayGone(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(3, testConfig, dir)
		defer c.end()
		openMany(t, c.nodes["n1"], many, time.Second)
		time.Sleep(20 * time.Second)
		c.kill("n2", false) // its disk keeps them as pending
		if released := c.drain(map[string]int{}); len(released) != many {
			t.Fatalf("%d were released", len(released))
		}
		time.Sleep(time.Second)
		c.kill("n1", false)
		c.start("n1")
		c.start("n2")
		time.Sleep(20 * time.Second)
		c.kill("n1", true)
		time.Sleep(time.Minute)
		if again := c.drain(map[string]int{}); len(again) > 0 {
			t.Errorf("%d were released again", len(again))
		}
	})
}

// The replicas have returned their pages, and the owner has not replicated them again yet.
func TestOwnerLosesItsDiskRightAfterARestart(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(3, testConfig, dir)
		defer c.end()
		openMany(t, c.nodes["n1"], many, time.Hour)
		time.Sleep(15 * time.Second)
		c.kill("n1", false)
		c.start("n1")
		time.Sleep(100 * time.Millisecond)
		c.kill("n1", false)
		_ = os.Remove(c.file("n1"))
		n1 := c.start("n1")
		if time.Sleep(5 * time.Second); len(n1.All()) != many {
			t.Errorf("%d of %d sessions came back", len(n1.All()), many)
		}
	})
}

// More than one round of letters: replication, the return to a restarted owner and the takeover all continue.
func TestLargeQueueChangesHands(t *testing.T) {
	testtier.System(t)
	synctest.Test(t, func(t *testing.T) {
		const count = 12_000
		c := newCluster(3)
		defer c.end()
		c.loss = 50
		for i := range count {
			if _, err := c.nodes["n1"].Open(session.Session{ID: fmt.Sprint(i), TTL: time.Second, Note: strings.Repeat("x", 100)}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Second)
		c.kill("n1", false)
		c.start("n1")
		time.Sleep(20 * time.Second)
		if s := c.nodes["n1"].Stats(); s.Pending != count || s.Unsafe > 0 {
			t.Fatalf("after a restart: %+v", s)
		}
		c.start("n4")
		c.kill("n1", true)
		time.Sleep(10 * time.Second)
		if events := c.released(session.Expired); len(events) > 0 {
			t.Errorf("%d releases became events again", len(events))
		}
		if released := c.drain(map[string]int{}); len(released) != count {
			t.Errorf("%d of %d were released", len(released), count)
		}
	})
}

func TestFailingReleaseBacksOffAndBlocksNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		defer c.end()
		n := c.nodes["n1"]
		open(t, n, "bad", time.Second)
		open(t, n, "good", 5*time.Second)
		began, attempts := time.Now(), ""
		for range 8 {
			p := n.Claim(t.Context(), 1, time.Minute)[0]
			attempts += fmt.Sprint(p.Session.ID, "@", time.Since(began).Round(time.Second), " ")
			if p.Session.ID == "good" {
				n.Settle(Outcome{Done: []session.Key{p.Key()}})
			} else {
				n.Settle(Outcome{Failed: []Failure{{p.Key(), "no database"}}})
			}
		}
		if want := "bad@1s bad@2s bad@4s good@5s bad@8s bad@16s bad@31s bad@46s "; attempts != want {
			t.Errorf("the attempts were %s, want %s", attempts, want)
		}
		n.Retry([]string{"bad"}, false)
		held := n.claim(5, 10*time.Second)
		if len(held) != 1 || held[0].Error != "no database" {
			t.Fatalf("after a retry: %+v", held)
		}
		time.Sleep(9 * time.Second)
		n.Settle(Outcome{Extend: []session.Key{held[0].Key()}, Lease: 10 * time.Second})
		if n.Claim(t.Context(), 1, time.Minute); time.Since(began).Round(time.Second) != 65*time.Second {
			t.Errorf("an abandoned claim returned after %v, want 65s", time.Since(began))
		}
		if got := n.problems(); !slices.Equal(got, []string{"release_backlog"}) {
			t.Errorf("the problems are %v", got)
		}
		if n.Discard(nil, true); len(n.problems()) > 0 {
			t.Errorf("after a discard the problems are %v", n.problems())
		}
	})
}

func TestFullQueueRefusesSessionsAndDropsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(3, Config{Sessions: 100, Pending: 10, Retention: 3 * time.Minute}, "")
		defer c.end()
		var log bytes.Buffer
		n := c.nodes["n1"]
		synctest.Wait()
		n.logger = zerolog.New(&log)
		check := func(pending int, dropped session.QueueStats, problems ...string) {
			t.Helper()
			synctest.Wait()
			if s := n.Stats(); s.Pending != pending || s.Queue != dropped || !slices.Equal(n.problems(), problems) {
				t.Errorf("%+v with the problems %v", s, n.problems())
			}
		}
		openMany(t, n, 4, time.Second)
		time.Sleep(2 * time.Minute)
		check(4, session.QueueStats{}) // nobody has shown interest in releases
		time.Sleep(2 * time.Minute)
		check(0, session.QueueStats{Aged: 4})

		openMany(t, n, 3, time.Second)
		time.Sleep(2 * time.Minute)
		c.nodes["n2"].claim(1, time.Second) // so n1 lacks its releaser
		open(t, n, "tick", time.Hour)
		time.Sleep(2 * time.Second)
		check(3, session.QueueStats{Aged: 4}, "release_backlog")

		openMany(t, n, 10, time.Second)
		time.Sleep(10 * time.Minute) // beyond the retention
		check(13, session.QueueStats{Aged: 4}, "release_queue_full", "release_backlog")
		if _, err := n.Open(session.Session{ID: "new", TTL: time.Hour}); !errors.Is(err, session.ErrQueueFull) {
			t.Errorf("a new session beside a full queue: %v", err)
		}
		open(t, n, "tick", time.Hour)
		n.Discard(nil, true)
		open(t, n, "new", time.Hour)
		if text := log.String(); !strings.Contains(text, `"overflow":0,"age":4`) {
			t.Errorf("the log is %s", text)
		}
	})
}

func TestReleasesOfALostHostExceedTheQueueLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(3, Config{Sessions: 100, Pending: 10}, "")
		defer c.end()
		openMany(t, c.nodes["n1"], 100, time.Hour)
		time.Sleep(time.Second)
		c.kill("n1", true)
		time.Sleep(time.Minute)
		if pending := len(c.epochs()); pending != 100 {
			t.Errorf("%d of 100 releases are pending", pending)
		}
	})
}

func TestSessionThatKeepsExpiringIsRefusedBeforeAReleaseIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		defer c.end()
		n, opened := c.nodes["n1"], 0
		for range 300 {
			if _, err := n.Open(session.Session{ID: "a", Note: strings.Repeat("x", 256), TTL: time.Second}); err == nil {
				opened++
			}
			time.Sleep(2 * time.Second)
		}
		if pending := n.Stats().Pending; pending != opened || opened < 80 {
			t.Errorf("%d sessions were opened, and %d releases are pending", opened, pending)
		}
	})
}

// isolate hides a node from the others for a while, as an unreachable host. It keeps running.
func (c *cluster) isolate(name string, lasts time.Duration, meanwhile func()) {
	n := c.nodes[name]
	n.mu.Lock() // stands in for its own view, in which it would be cut off
	n.recovery.quorum = 99
	n.mu.Unlock()
	c.see(func() { delete(c.nodes, name); c.down[name], c.off[name] = time.Now(), true })
	time.Sleep(lasts)
	meanwhile()
	c.see(func() { c.nodes[name] = n; delete(c.down, name) })
	n.mu.Lock()
	n.recovery.quorum = 0
	n.mu.Unlock()
}

func TestGrace(t *testing.T) {
	for _, tt := range []struct {
		name     string
		away     time.Duration
		restart  bool // the others, while the host is away
		released int
	}{
		{"within the grace", 9900 * time.Millisecond, false, 0},
		{"beyond it", 10100 * time.Millisecond, false, many},
		{"and the others restart", 15 * time.Second, true, many},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				cfg := testConfig
				cfg.Grace = 10 * time.Second
				c := newClusterWith(3, cfg, dir)
				defer c.end()
				n1 := c.nodes["n1"]
				openMany(t, n1, many, time.Hour)
				time.Sleep(5 * time.Second)
				var ids []string
				before := n1.All()
				for _, own := range before {
					ids = append(ids, own.ID)
				}
				c.isolate("n1", tt.away, func() {
					if tt.restart {
						c.kill("n2", false)
						c.kill("n3", false)
						c.start("n2")
						c.start("n3")
					}
				})
				time.Sleep(1100 * time.Millisecond)
				unknown := n1.Beat(ids, nil)
				if len(unknown) != tt.released {
					t.Errorf("the keepalive reports %d sessions as unknown, want %d", len(unknown), tt.released)
				}
				for i, id := range unknown {
					if own, _ := n1.Open(session.Session{ID: id, TTL: time.Hour}); own.Epoch <= before[i].Epoch {
						t.Fatalf("%s was released with epoch %d and reopened with %d", id, before[i].Epoch, own.Epoch)
					}
				}
				time.Sleep(time.Minute)
				if released := c.drain(map[string]int{}); len(released) != tt.released || len(n1.All()) != many {
					t.Errorf("%d were released, want %d; %d are open", len(released), tt.released, len(n1.All()))
				}
			})
		})
	}
}

// A replica that wakes from a stall still lists the owner as failed, though it may have returned within the grace.
func TestStalledReplicaWaitsForAFreshView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view, cfg := &still{}, testConfig
		cfg.Grace = 10 * time.Second
		k := New(view, "n1", cfg, time.Now(), zerolog.Nop())
		run := func(seconds int) {
			for range seconds {
				k.step(t.Context(), time.Now())
				time.Sleep(time.Second)
			}
		}
		view.setPeers(1, nil, "n1", "n2")
		k.Hear("n2", lettersToFuzz()[0].Encode())
		run(1)
		view.setPeers(2, map[string]time.Time{"n2": time.Now()}, "n1")
		run(2)
		time.Sleep(time.Minute)
		if run(5); k.Stats().Pending > 0 {
			t.Error("released on waking")
		}
		if run(30); k.Stats().Pending != 1 {
			t.Error("not released later either")
		}
	})
}

// A node that restarts into a partition sees no other member, which says nothing about their health.
func TestRestartedAloneReleasesNobody(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(3, testConfig, dir)
		defer c.end()
		openMany(t, c.nodes["n1"], many, time.Hour)
		time.Sleep(5 * time.Second)
		c.end()
		n2 := c.start("n2")
		time.Sleep(15 * time.Minute)
		if s := n2.Stats(); s.Pending > 0 || s.Copies != many {
			t.Fatalf("alone: %+v", s)
		}
		c.start("n3")
		time.Sleep(time.Minute)
		if released := c.drain(map[string]int{}); len(released) != many {
			t.Errorf("with a majority, %d were released", len(released))
		}
	})
}

func storeOn(t *testing.T, name, file string) (*Manager, error) {
	k := New(&still{}, name, testConfig, time.Now(), zerolog.Nop())
	t.Cleanup(func() { _ = k.CloseStore(context.Background()) })
	return k, k.OpenStore(file, "c")
}

func TestDamagedStoreIsNeverTakenForWhole(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	k, _ := storeOn(t, "n1", file)
	rng := rand.New(rand.NewPCG(1, 1))
	for range 3 {
		openMany(t, &node{Manager: k}, many, time.Duration(1+rng.IntN(1e6))*time.Second)
		if err := k.Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := k.CloseStore(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := storeOn(t, "n2", file); !errors.Is(err, ErrStoreUnusable) {
		t.Errorf("another node opens it with %v", err)
	}
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	whole = whole[:len(bytes.TrimRight(whole, "\x00"))+4096] // the rest is preallocated
	refused := 0
	for at := 0; at < len(whole); at += 2039 {
		flipped := slices.Clone(whole)
		flipped[at] ^= 0x55
		for i, damaged := range [][]byte{flipped, whole[:at]} {
			path := fmt.Sprint(file, at, i)
			if err := os.WriteFile(path, damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			if k, err := storeOn(t, "n1", path); errors.Is(err, ErrStoreUnusable) {
				refused++
			} else if err != nil || len(k.All()) != many {
				t.Errorf("damaged at %d, it has %d sessions: %v", at, len(k.All()), err)
			}
		}
	}
	if refused == 0 {
		t.Error("no damage was noticed")
	}
}

func TestFailingStoreIsAProblemUntilItRecovers(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	k, err := storeOn(t, "n1", filepath.Join(dir, "db"))
	if err != nil {
		t.Fatal(err)
	}
	n := &node{Manager: k}
	open(t, n, "a", time.Hour)
	if err := k.Sync(t.Context()); err == nil || !slices.Equal(n.problems(), []string{"session_store_failing"}) {
		t.Errorf("without a directory: %v, %v", err, n.problems())
	}
	if err := errors.Join(os.Mkdir(dir, 0o700), k.Sync(t.Context()), k.CloseStore(t.Context())); err != nil || len(n.problems()) > 0 {
		t.Errorf("with a directory: %v, %v", err, n.problems())
	}
	if k, err := storeOn(t, "n1", filepath.Join(dir, "db")); err != nil || len(k.All()) != 1 {
		t.Errorf("restored %v: %v", k.All(), err)
	}
}

func TestStoreDoesNotGrowWithChurn(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	k, _ := storeOn(t, "n1", file)
	n, largest := &node{Manager: k}, int64(0)
	for round := range 40 {
		openMany(t, n, 2000, time.Duration(1+round)*time.Hour)
		err := k.Sync(t.Context())
		info, errStat := os.Stat(file)
		if err != nil || errStat != nil {
			t.Fatal(err, errStat)
		}
		if info.Size() < largest {
			return
		}
		largest = info.Size()
	}
	t.Errorf("the file has only grown, to %d bytes for 2000 sessions", largest)
}

func TestWaitForTheOldClusterIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(4, testConfig, t.TempDir())
		defer c.end()
		openMany(t, c.nodes["n4"], many, time.Hour)
		time.Sleep(5 * time.Second)
		for _, name := range []string{"n1", "n2", "n3", "n4"} {
			c.kill(name, true)
		}
		n1 := c.start("n1")
		c.start("n2")
		time.Sleep(2 * time.Minute)
		if got := n1.problems(); !slices.Equal(got, []string{"releases_waiting"}) {
			t.Errorf("with half of the cluster the problems are %v", got)
		}
		c.start("n3")
		time.Sleep(time.Second)
		if got := n1.problems(); slices.Contains(got, "releases_waiting") {
			t.Errorf("with a majority the problems are %v", got)
		}
	})
}
