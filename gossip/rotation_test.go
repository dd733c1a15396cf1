package gossip_test

import (
	"path/filepath"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/rotation"
	"heartbeat/simulator/gossiptest"
)

func (f *fleet) rotate() rotation.Result {
	f.t.Helper()
	result, err := f.nodes[0].Component(rotation.Name).(*rotation.Manager).Rotate(f.t.Context(), false)
	if err != nil {
		f.t.Fatal(err)
	}
	return result
}

func TestRotationWaitsForAnEphemeralMember(t *testing.T) {
	key, err := gossip.GenerateKey(128)
	if err != nil {
		t.Fatal(err)
	}
	absences := map[string]func(*fleet) (comeBack func()){
		"cut off": func(f *fleet) func() {
			f.net.Partition(f.host(3))
			return f.net.Heal
		},
		"cut off while all others restart": func(f *fleet) func() {
			f.net.Partition(f.host(3))
			time.Sleep(15 * time.Second)
			f.restartFirst(3)
			f.join(f.nodes[1])
			f.join(f.nodes[2])
			return f.net.Heal
		},
		"restarting": func(f *fleet) func() {
			if err := f.nodes[3].Leave(f.t.Context()); err != nil {
				f.t.Fatal(err)
			}
			f.nodes[3].Close()
			return func() {
				f.nodes[3] = f.start("n4", "10.0.0.4:7946", true)
				if _, err := f.nodes[3].Join(f.t.Context(), []string{fleetSeed}); err != nil {
					f.t.Fatal(err)
				}
			}
		},
	}
	for name, goAway := range absences {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := newFleet(t, net, 3, func(c *gossip.Config) {
					if c.Keyring, err = gossip.CreateKeyring(filepath.Join(t.TempDir(), "keyring"), key); err != nil {
						t.Fatal(err)
					}
				})
				f.add(true)
				f.converge()
				comeBack := goAway(f)
				time.Sleep(20 * time.Second)
				result := f.rotate()
				if len(result.Blocked) != 1 || result.Blocked[0].Name != "n4" {
					t.Fatalf("the rotation gave %+v; want it blocked by n4", result)
				}
				comeBack()
				f.converge()
				if result := f.rotate(); result.Step != rotation.Done || result.Members != 4 {
					t.Errorf("the resumed rotation gave %+v", result)
				}
			})
		})
	}
}
