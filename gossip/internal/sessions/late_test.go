package sessions

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// Half of n3's sessions are closed around its restart, while a replica is a member but exchanges no messages.
func TestLateReplicaRevivesNoClosedSession(t *testing.T) {
	for name, steps := range map[string][]string{
		"closed between the two replicas":     {"mute n2", "wipe", "close"},
		"the outdated replica answers last":   {"mute n2", "close", "wipe"},
		"the outdated replica answers first":  {"mute n2", "close", "mute n1", "wipe"},
		"restored from the store, and closed": {"mute n2", "crash", "close"},
		"the store is newer than the replica": {"mute n2", "close", "crash"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(3, testConfig, t.TempDir())
				defer c.end()
				openMany(t, c.nodes["n3"], many, time.Minute)
				time.Sleep(2 * time.Second)
				for _, step := range steps {
					switch step {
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

// Shards for a new replica are paced, so all that were sent can be confirmed while most are still queued.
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
