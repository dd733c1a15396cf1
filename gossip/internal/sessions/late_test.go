package sessions

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/simulator/testtier"
)

// Half of n3's sessions are closed around its restart, while a replica is a member but exchanges no messages.
func TestLateReplicaRevivesNoClosedSession(t *testing.T) {
	for name, steps := range map[string][]string{
		"closed between the two replicas":     {"mute n2", "wipe", "close"},
		"the outdated replica answers last":   {"mute n2", "close", "wipe"},
		"the outdated replica answers first":  {"mute n2", "close", "mute n1", "wipe"},
		"former replicas still have copies":   {"grow", "close", "wipe"},
		"restored from the store, and closed": {"mute n2", "crash", "close"},
		"the store is newer than the replica": {"mute n2", "close", "crash"},
		"the replica is two runs behind":      {"mute n2", "crash", "close", "crash"},
		"its run has left the history":        append([]string{"mute n2", "close"}, slices.Repeat([]string{"crash"}, 34)...),
	} {
		t.Run(name, func(t *testing.T) {
			if len(steps) > 4 {
				testtier.System(t)
			}
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(3, testConfig, t.TempDir())
				defer c.end()
				openMany(t, c.nodes["n3"], many, time.Minute)
				time.Sleep(2 * time.Second)
				for _, step := range steps {
					switch step {
					case "grow":
						c.start("n4")
						c.start("n5")
						time.Sleep(2 * time.Second)
					case "close":
						for i := range many / 2 {
							if !c.nodes["n3"].Close(fmt.Sprint("u", i)) {
								t.Fatalf("u%d is not open", i)
							}
						}
						time.Sleep(2 * time.Second)
					case "crash", "wipe":
						if c.kill("n3", false); step == "wipe" {
							if err := os.Remove(c.file("n3")); err != nil {
								t.Fatal(err)
							}
						}
						c.start("n3")
						time.Sleep(3 * time.Second)
					default:
						c.see(func() { c.mute = step[len("mute "):] })
					}
				}
				c.see(func() { c.mute = "" })
				time.Sleep(2 * time.Minute)
				wantReleased(t, c, many/2, many)
			})
		})
	}
}

func TestLeaveWaitsForANewReplica(t *testing.T) {
	for joined := time.Duration(0); joined < time.Second; joined += 50 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(1)
			defer c.end()
			openMany(t, c.nodes["n1"], 500, time.Hour)
			time.Sleep(2 * time.Second)
			replica := c.start("n2")
			time.Sleep(joined)
			c.nodes["n1"].Leave(t.Context(), errors.New("left"))
			if got := replica.Stats().Copies; got != 500 {
				t.Errorf("a replica that joined %v before the leave has %d of 500 sessions", joined, got)
			}
		})
	}
}

// Only n2 has the sessions, and n3 restarts twice before it hears from n2 again.
func TestOnlyCopyOnALateReplicaIsRestored(t *testing.T) {
	for _, disk := range []string{"lost", "outdated"} {
		t.Run(disk, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(3, testConfig, t.TempDir())
				defer c.end()
				c.see(func() { c.mute = "n1" })
				open(t, c.nodes["n3"], "saved", time.Hour)
				time.Sleep(2 * time.Second)
				synctest.Wait()
				outdated, err := os.ReadFile(c.file("n3"))
				if err != nil {
					t.Fatal(err)
				}
				openMany(t, c.nodes["n3"], many, time.Minute)
				time.Sleep(2 * time.Second)
				c.kill("n3", false)
				if err = os.Remove(c.file("n3")); disk == "outdated" {
					err = os.WriteFile(c.file("n3"), outdated, 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
				c.see(func() { c.mute = "n2" })
				c.start("n3")
				time.Sleep(time.Minute)
				open(t, c.nodes["n3"], "saved later", time.Hour)
				time.Sleep(time.Second)
				c.leave(t, "n3")
				c.start("n3")
				c.see(func() { c.mute = "" })
				time.Sleep(2 * time.Minute)
				wantReleased(t, c, 0, many)
			})
		})
	}
}

var restartSeeds = flag.Uint64("restart-seeds", 20, "random seeds of TestRestartsBesideACutLink")

// An owner opens and closes sessions and restarts, once at most without its disk, while a cut moves between its
// replicas.
func TestRestartsBesideACutLink(t *testing.T) {
	testtier.System(t)
	for seed := range *restartSeeds {
		synctest.Test(t, func(t *testing.T) {
			random, c := rand.New(rand.NewPCG(seed, 0)), newClusterWith(3, testConfig, t.TempDir())
			defer c.end()
			closed, restarts, wiped := map[string]bool{}, 0, false
			for step := range 12 {
				open(t, c.nodes["n3"], fmt.Sprint(step), 3*time.Minute)
				closed[fmt.Sprint(step)] = false
				if id := fmt.Sprint(random.IntN(step + 1)); c.nodes["n3"].Close(id) {
					closed[id] = true
				}
				time.Sleep(2 * time.Second)
				switch random.IntN(4) {
				case 0:
					c.kill("n3", false)
				case 1:
					c.leave(t, "n3")
				}
				if random.IntN(2) == 0 {
					c.see(func() { c.mute = []string{"", "n1", "n2"}[random.IntN(3)] })
				}
				if c.nodes["n3"] == nil {
					if restarts++; !wiped && random.IntN(6) == 0 {
						wiped = os.Remove(c.file("n3")) == nil
					}
					c.start("n3")
				}
				time.Sleep(time.Duration(1+random.IntN(12)) * time.Second)
			}
			c.see(func() { c.mute = "" })
			time.Sleep(4 * time.Minute)
			released := c.drain(map[string]int{})
			closesForgotten := wiped && restarts > 1 // see docs/reference/state.md
			for id := range closed {
				if !closed[id] && released[id] == 0 {
					t.Errorf("seed %d: session %s was never released", seed, id)
				} else if closed[id] && released[id] > 0 && !closesForgotten {
					t.Errorf("seed %d: closed session %s was released", seed, id)
				}
			}
		})
	}
}
