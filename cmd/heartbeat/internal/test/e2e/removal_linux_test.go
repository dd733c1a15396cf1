//go:build system

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// counts checks the size of the stable view that the agent has saved.
func (a *agent) counts(members int) func() error {
	return func() error {
		data, err := os.ReadFile(filepath.Join(a.home, "members.snapshot"))
		if err != nil {
			return err
		}
		_, body, _ := bytes.Cut(data, []byte("\n"))
		var saved struct {
			Stable []uint32 `json:"stable"`
		}
		if err := json.Unmarshal(body, &saved); err != nil {
			return err
		}
		if len(saved.Stable) != members {
			return fmt.Errorf("the stable view of %s has %d members, want %d", a.name, len(saved.Stable), members)
		}
		return nil
	}
}

func awaitStableView(t *testing.T, agents []*agent) {
	t.Helper()
	for _, a := range agents {
		eventually(t, a.counts(len(agents)))
	}
}

// If n1 still counted, n3 and n4 would be the half that loses the tie.
func TestHostsDieOneAfterAnother(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	c := newSessionCluster(t, 4)
	for _, a := range c.agents {
		a.succeed("sessions", "open", "seat-"+a.name, "--ttl", "1h")
	}
	c.releasers()
	awaitStableView(t, c.agents)
	c.crash(c.agents[0])
	awaitStableView(t, c.agents[1:])
	c.crash(c.agents[1])
	c.awaitReleased(2)
	if got := c.lines("released"); !slices.Equal(got, []string{"seat-n1\n", "seat-n2\n"}) {
		t.Errorf("the released sessions are %q", got)
	}
	for _, a := range c.agents[2:] {
		eventually(t, a.sees(2, 2, 0))
		eventually(t, a.says(0, "sessions beat seat-"+a.name))
	}
}

// shiftingCluster is five hosts that begin with the last release, on a network that can split in two. Hosts are
// numbered from 1, like their names.
type shiftingCluster struct {
	*lan
	old    string
	hosts  []island
	agents []*agent
	far    []int // the hosts beyond the partition
}

func newShiftingCluster(t *testing.T) *shiftingCluster {
	c := &shiftingCluster{lan: newLAN(t)}
	_, c.old = buildCommit(t, lastRelease)
	c.do("ip", "link", "add", "far", "up", "type", "bridge")
	for i := 1; i <= 5; i++ {
		h := c.host(fmt.Sprintf("10.9.0.%d/24", i))
		a := h.prepare(fmt.Sprint("n", i), seed1, "LEAVE_REJOIN=true")
		a.binary = h.wrap(c.old)
		a.start()
		c.hosts = append(c.hosts, h)
		c.agents = append(c.agents, a)
	}
	awaitStableView(t, c.agents)
	return c
}

// install restarts hosts of the majority with a binary, one at a time. They have no seeds, and so need their
// checkpoints.
func (c *shiftingCluster) install(binary string, hosts ...int) {
	c.t.Helper()
	for _, i := range hosts {
		a := c.agents[i-1]
		a.binary = c.hosts[i-1].wrap(binary)
		a.restartWith("CLUSTER_SEEDS")
		c.wantMajority(c.sideOf(i)...)
	}
}

func (c *shiftingCluster) sideOf(host int) []int {
	onOtherSide := func(i int) bool { return slices.Contains(c.far, i) != slices.Contains(c.far, host) }
	return slices.DeleteFunc([]int{1, 2, 3, 4, 5}, onOtherSide)
}

// split puts these hosts beyond the partition and all others before it, without healing it in between.
func (c *shiftingCluster) split(far ...int) {
	c.far = far
	for i := 1; i <= len(c.hosts); i++ {
		bridge := "lan"
		if slices.Contains(far, i) {
			bridge = "far"
		}
		c.do("ip", "link", "set", fmt.Sprint("v", i), "master", bridge)
	}
}

// deciding returns the hosts that have a majority, and fails the test if they are on both sides. A view lags a
// partition, so a host's claim counts once it has confirmed it, or with the last release once it lists only its side.
func (c *shiftingCluster) deciding() (hosts []int) {
	c.t.Helper()
	for i, a := range c.agents {
		if c.mayAct(a, len(c.sideOf(i+1))) {
			hosts = append(hosts, i+1)
		}
	}
	if slices.ContainsFunc(hosts, func(i int) bool { return !slices.Contains(c.sideOf(hosts[0]), i) }) {
		c.t.Fatalf("the hosts %v have a majority, although %v are beyond a partition", hosts, c.far)
	}
	return hosts
}

func (c *shiftingCluster) mayAct(a *agent, sideSize int) bool {
	c.t.Helper()
	info, err := a.client.Info(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	if info.Version == lastRelease {
		return info.Majority && info.Members.Alive == sideSize && info.Members.Suspect == 0
	}
	m, err := a.client.Majority(c.t.Context(), true)
	if err != nil {
		c.t.Fatal(err)
	}
	return m.Result == "won"
}

func (c *shiftingCluster) wantMajority(want ...int) {
	c.t.Helper()
	c.keepMajority(0, want...)
}

// keepMajority watches for a second majority for at least that long, and until just these hosts have one.
func (c *shiftingCluster) keepMajority(atLeast time.Duration, want ...int) {
	c.t.Helper()
	began := time.Now()
	eventually(c.t, func() error {
		if got := c.deciding(); !slices.Equal(got, want) {
			return fmt.Errorf("the hosts %v have a majority, want %v", got, want)
		}
		if time.Since(began) < atLeast {
			return fmt.Errorf("watching for %v", atLeast)
		}
		return nil
	})
}

func TestUpgradeDuringAShiftingPartitionLeavesOneMajority(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const (
		removal = 55 * time.Second // a failure, its 30 s, and the turns of three proposers
		meeting = 20 * time.Second // for a host that has moved
	)
	t.Run("old hosts are cut off", func(t *testing.T) {
		c := newShiftingCluster(t)
		c.install(program, 1, 2)
		c.split(4, 5)
		c.wantMajority(1, 2, 3)
		c.install(program, 3)
		c.keepMajority(removal, 1, 2, 3)
		c.split(3, 4, 5)
		c.keepMajority(meeting, 3, 4, 5)
	})
	t.Run("an old host moves", func(t *testing.T) {
		c := newShiftingCluster(t)
		c.install(program, 1, 2, 4, 5)
		c.split(4, 5)
		c.keepMajority(removal, 1, 2, 3)
		c.split(3, 4, 5)
		c.keepMajority(meeting, 3, 4, 5)
	})
	t.Run("a host is downgraded after a removal", func(t *testing.T) {
		c := newShiftingCluster(t)
		c.install(program, 1, 2, 3, 4, 5)
		c.split(4, 5)
		awaitStableView(t, c.agents[:3])
		n3 := c.agents[2]
		atOnce(t, n3.saved("members.snapshot", `"removals":`))
		atOnce(t, n3.saved("members.snapshot", `"all_know_removals":true`))
		c.install(c.old, 3)
		c.split(2, 4, 5) // n3 must stay, because it can no longer report the removal: see guarantees.md
		c.keepMajority(meeting, 1, 3)
		c.split()
		c.wantMajority(1, 2, 3, 4, 5)
	})
}
