package memberlist_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/testtier"
)

var compare = flag.String("compare", "", "print the comparison with upstream for these `NODES:SEEDS,...`")

// never is the result of a trial that has not ended after five minutes.
const never = 300

// A trial does something to the victim of a running cluster. It returns seconds, bytes per node and second, or 1 for
// yes.
type trial struct {
	name string
	unit string // "s", "B/s", or "" for a count of runs
	run  func(c *cluster, victim int, rng *rand.Rand) float64
}

func (c *cluster) seconds(condition func() bool) float64 {
	took, _ := c.Await(never*time.Second, condition)
	return took.Seconds()
}

func (c *cluster) without(victim int) []*program {
	return slices.Delete(slices.Clone(c.nodes), victim, victim+1)
}

func (p *program) kill()     { p.host.Kill(); _ = p.Shutdown() }
func (p *program) powerOff() { p.host.PowerOff(); _ = p.Shutdown() }

func yes(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func crash(how func(*program)) func(*cluster, int, *rand.Rand) float64 {
	return func(c *cluster, victim int, _ *rand.Rand) float64 {
		how(c.nodes[victim])
		return c.seconds(count(c.without(victim), len(c.nodes)-1))
	}
}

func stall(how func(*program)) func(*cluster, int, *rand.Rand) float64 {
	return func(c *cluster, victim int, rng *rand.Rand) float64 {
		how(c.nodes[victim])
		time.Sleep(2*time.Second + time.Duration(rng.Int64N(int64(4*time.Second))))
		c.nodes[victim].host.Resume()
		time.Sleep(10 * time.Second)
		return yes(!each(c.without(victim), func(p *program) bool { return len(p.recorded("event leave")) == 0 })())
	}
}

// takeOver starts a node of another cluster, with neither label nor key, at the victim's address.
func takeOver(how func(*program)) func(*cluster, int, *rand.Rand) float64 {
	return func(c *cluster, victim int, _ *rand.Rand) float64 {
		other := c.start("other0", 1000, nil)
		time.Sleep(2 * c.nodes[0].conf.PushPullInterval) // memberlist exchanges no state during its first interval
		how(c.nodes[victim])
		time.Sleep(5 * time.Second)
		other = c.start("other1", victim, other)
		c.start("new", 1002, c.without(victim)[0]) // gives the cluster something to gossip
		time.Sleep(45 * time.Second)
		return yes(other.NumMembers() > 2)
	}
}

var (
	kill      = trial{"A killed process is noticed", "s", crash((*program).kill)}
	powerLoss = trial{"A power loss is noticed", "s", crash((*program).powerOff)}
	partition = trial{"A two-minute partition heals", "s", func(c *cluster, _ int, _ *rand.Rand) float64 {
		c.split()
		time.Sleep(2 * time.Minute)
		c.Heal()
		return c.seconds(count(c.nodes, len(c.nodes)))
	}}
	newIP = trial{"The same name at a new IP, 0 to 4 s after a power loss", "s", func(c *cluster, victim int, rng *rand.Rand) float64 {
		c.nodes[victim].powerOff()
		time.Sleep(time.Duration(rng.Int64N(int64(4 * time.Second))))
		moved := c.start(c.nodes[victim].conf.Name, 1000+victim, c.without(victim)[0]).host.Addr()
		return c.seconds(each(c.without(victim), func(p *program) bool {
			return p.NumMembers() == len(c.nodes) && len(p.recorded("event leave")) > 0 &&
				slices.ContainsFunc(p.Members(), func(m *memberlist.Node) bool { return m.Address() == moved })
		}))
	}}
	strangerAfterKill  = trial{"Runs that merge with a stranger who takes an IP 5 s after a kill", "", takeOver((*program).kill)}
	strangerAfterPower = trial{"The same, 5 s after a power loss", "", takeOver((*program).powerOff)}
	freeze             = trial{"Runs with a false leave when a host freezes for 2 to 6 s", "", stall(func(p *program) { p.host.Freeze() })}
	pause              = trial{"Runs with a false leave when a process pauses for 2 to 6 s", "", stall(func(p *program) { p.host.Pause() })}
	idle               = trial{"Idle bytes per node", "B/s", func(c *cluster, _ int, _ *rand.Rand) float64 {
		before := c.BytesSent()
		time.Sleep(time.Minute)
		return float64(c.BytesSent()-before) / 60 / float64(len(c.nodes))
	}}
)

// results returns the sorted results of the seeds. The victim alternates between the two kinds of node.
func (tr trial) results(t *testing.T, a arm, size, seeds int) (results []float64) {
	for seed := range seeds {
		simulate(t, uint64(seed), a, func(_ *testing.T, c *cluster) {
			rng := rand.New(rand.NewPCG(uint64(seed), 0))
			c.form(size)
			time.Sleep(time.Duration(rng.Int64N(int64(2 * time.Second))))
			results = append(results, tr.run(c, size-1-seed%2, rng))
		})
	}
	slices.Sort(results)
	return results
}

func (tr trial) summary(results []float64) string {
	format := func(v float64) string {
		if tr.unit == "s" && v >= never {
			return "over 300 s"
		}
		return fmt.Sprintf("%.1f %s", v, tr.unit)
	}
	if tr.unit == "" {
		return fmt.Sprintf("%d of %d", len(results)-zeros(results), len(results))
	}
	return fmt.Sprintf("%s (%s)", format(results[len(results)/2]), format(results[len(results)-1]))
}

// zeros counts the runs without an incident in sorted results.
func zeros(results []float64) int {
	n, _ := slices.BinarySearch(results, 1)
	return n
}

// TestTargets checks the promised figures on a few seeds.
func TestTargets(t *testing.T) {
	for i, c := range []struct {
		trial
		median, worst float64
	}{
		{kill, 1, 3}, {powerLoss, 7, 9}, {partition, 5, 20},
		{strangerAfterKill, 0, 0}, {strangerAfterPower, 0, 0}, {pause, 0, 0},
	} {
		for _, size := range []int{3, 12} {
			t.Run(fmt.Sprint(c.name, "/", size), func(t *testing.T) {
				if size > 3 || i > 1 {
					testtier.System(t)
				}
				t.Parallel()
				if got := c.results(t, ours, size, 3); got[1] > c.median || got[2] > c.worst {
					t.Errorf("got %v, want a median of at most %v and a maximum of %v", got, c.median, c.worst)
				}
			})
		}
	}
}

// The new address spreads by gossip, which misses one of 12 nodes about once in 1,000 runs. That node catches up in its
// next state exchange; the first one comes within two intervals.
func TestNewIPSpreadsByGossipOrStateExchange(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const target = 5
	repaired := 2 * memberlist.DefaultLANConfig().PushPullInterval.Seconds()
	for size, worst := range map[int]float64{3: target, 12: repaired} {
		if got := newIP.results(t, ours, size, 12); got[10] > target || got[11] > worst {
			t.Errorf("%d nodes: got %v, want all but one within %v s, and all within %v s", size, got, target, worst)
		}
	}
}

// Of three nodes, one replaced and one plain member survive, so there is no quorum.
func TestAPowerLossIsNoticedAsSoonAsByAPlainMember(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	var lags []float64
	for seed := range uint64(21) {
		simulate(t, seed, half, func(_ *testing.T, c *cluster) {
			c.form(3)
			time.Sleep(time.Duration(seed) * 100 * time.Millisecond)
			c.nodes[2].powerOff()
			c.must(time.Minute, "the plain member notices", count(c.nodes[1:2], 2))
			lags = append(lags, c.seconds(count(c.nodes[:1], 2)))
		})
	}
	if slices.Sort(lags); lags[len(lags)/2] > 0.3 {
		t.Errorf("the replaced member is later by %v seconds, want a median of at most 0.3", lags)
	}
}

// The kernel repeats a SYN for seconds, so an exchange that began before the verdict can connect to the stranger.
func TestAPendingExchangeDoesNotReachAStranger(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	for seed := range uint64(10) {
		simulate(t, seed, ours, func(t *testing.T, c *cluster) {
			c.configure = func(conf *memberlist.Config) { conf.PushPullInterval = time.Second }
			c.form(4)
			if strangerAfterPower.run(c, 3, nil) != 0 {
				t.Error("the clusters have merged")
			}
		})
	}
}

// The check for a stranger must not take a silent member for one.
func TestAReliableMessageReachesAPausedMember(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		simulate(t, seed, ours, func(t *testing.T, c *cluster) {
			c.form(4)
			sender, paused := c.nodes[0], c.nodes[3]
			node := paused.ours().LocalNode()
			paused.host.Pause()
			c.must(time.Minute, "the member fails", count(c.nodes[:1], 3))
			sent := make(chan error, 1)
			go func() { sent <- sender.SendReliable(node, []byte(payload)) }()
			time.Sleep(2 * time.Second)
			paused.host.Resume()
			if err := <-sent; err != nil {
				t.Fatal(err)
			}
			c.must(time.Second, "the message arrives", func() bool { return len(paused.recorded("own message")) == 1 })
		})
	}
}

func TestIdleBytes(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	if got, base := idle.results(t, ours, 12, 1)[0], idle.results(t, plain, 12, 1)[0]; got > 1.2*base {
		t.Errorf("an idle node sends %.0f B/s, and upstream %.0f", got, base)
	}
}

// TestCompare prints the table of `make compare-memberlist`. Times are medians, with the maximum in parentheses.
func TestCompare(t *testing.T) {
	if *compare == "" {
		t.Skip("a measurement; run make compare-memberlist")
	}
	fmt.Printf("| Median (maximum) | Nodes | %s | %s | %s |\n|---|---|---|---|---|\n", plain, half, ours)
	for run := range strings.SplitSeq(*compare, ",") {
		nodes, runs, _ := strings.Cut(run, ":")
		size, _ := strconv.Atoi(nodes)
		seeds, _ := strconv.Atoi(runs)
		if size < 3 || seeds < 1 {
			t.Fatalf("%q is not NODES:SEEDS with at least 3 nodes and 1 seed", run)
		}
		for _, tr := range []trial{kill, powerLoss, partition, newIP, strangerAfterKill, strangerAfterPower, freeze, pause, idle} {
			t.Run(tr.name, func(t *testing.T) {
				row := fmt.Sprintf("| %s | %d |", tr.name, size)
				for _, a := range []arm{plain, half, ours} {
					row += " " + tr.summary(tr.results(t, a, size, seeds)) + " |"
				}
				fmt.Println(row)
			})
		}
	}
}
