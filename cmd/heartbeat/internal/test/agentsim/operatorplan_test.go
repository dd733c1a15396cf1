//go:build linux && (amd64 || arm64)

package agentsim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
)

// operatorFaults are the faults that strike while an operator works. They need no workload, and end by themselves.
var operatorFaults = strings.Fields("kill restart upgrade reboot power bare-boot pause sleep " +
	"isolate split cut noudp notcp")

// maxHosts bounds the hosts of an operator's plan, and maxMembers those of a cluster.
const maxHosts, maxMembers = 12, 5

// drawPlan gives every fifth seed to an operator, or each if the kinds are a selection with actions.
func drawPlan(seed uint64, kinds []string) plan {
	isAction := func(kind string) bool { return slices.Contains(allActions, kind) }
	faults := slices.DeleteFunc(slices.Clone(kinds), isAction)
	if len(faults) == len(kinds) || (len(faults) == len(allFaults) && seed%5 != 0) {
		return newPlan(seed, faults)
	}
	return newOperatorPlan(seed, kinds)
}

// operatorPlanner keeps track of the hosts as they would be if every action applied.
type operatorPlanner struct {
	planner
	at       float64
	clusters [][]int
	used     int   // hosts
	retired  []int // and not used again since
}

// newOperatorPlan founds a cluster, and draws episodes of a few actions. A third of them have faults too. A quarter
// of the plans have only routine actions, because one other action would excuse an episode from routineWorks.
func newOperatorPlan(seed uint64, kinds []string) plan {
	p := &operatorPlanner{Seed: seed, Workloads: []string{operated}, Rand: rand.New(rand.NewPCG(seed, 1)), kinds: kinds}
	routine := slices.DeleteFunc(p.allowed(allActions), func(kind string) bool { return !actions[kind].routine })
	if p.IntN(4) == 0 && len(routine) > 0 {
		p.kinds = routine
	}
	p.foundCluster(p.spare(false), oneOf(p.Rand, 1, 2, 2, 2, 3, 4))
	p.at += oneOf(p.Rand, 1.0, 40, 40)
	for range 3 {
		began := p.at
		for range 1 + p.IntN(4) {
			p.drawAction(p.IntN(len(p.clusters)))
		}
		if p.IntN(3) == 0 {
			for range 1 + p.IntN(2) {
				p.drawFault(p.between(began, p.at))
			}
		}
		p.step(review, 0, 0, 0)
	}
	slices.SortStableFunc(p.Faults, func(a, b fault) int { return cmp.Compare(a.At, b.At) })
	return p.plan
}

func (p *operatorPlanner) allowed(kinds []string) []string {
	return slices.DeleteFunc(slices.Clone(kinds), func(kind string) bool { return !slices.Contains(p.kinds, kind) })
}

// step adds an action, and the pause after it.
func (p *operatorPlanner) step(kind string, length, variant float64, hosts ...int) {
	p.add(fault{Kind: kind, At: p.at, For: length, Amount: variant, Hosts: hosts})
	p.at += length + oneOf(p.Rand, p.between(1, 3), p.between(3, 15), p.between(30, 70))
}

// spare returns a new host, or one that was retired if reuse is wanted or no other is left.
func (p *operatorPlanner) spare(reuse bool) int {
	if len(p.retired) > 0 && (reuse || p.used >= maxHosts) {
		h := p.retired[len(p.retired)-1]
		p.retired = p.retired[:len(p.retired)-1]
		return h
	}
	p.used++
	return p.used - 1
}

func (p *operatorPlanner) foundCluster(founder, others int) {
	p.step("found", 0, 0, founder)
	p.clusters = append(p.clusters, []int{founder})
	p.scaleOut(len(p.clusters)-1, others)
}

func (p *operatorPlanner) scaleOut(cluster, count int) {
	hosts := []int{oneOf(p.Rand, p.clusters[cluster]...)}
	for range count {
		hosts = append(hosts, p.spare(p.IntN(3) == 0))
	}
	p.clusters[cluster] = append(p.clusters[cluster], hosts[1:]...)
	p.step("invite", oneOf(p.Rand, 0, p.between(0, 3)), 0, hosts...)
}

func (p *operatorPlanner) scaleIn(kind string, cluster, host int) {
	if len(p.clusters[cluster]) > 1 {
		p.step(kind, 0, 0, host)
		p.clusters[cluster] = slices.DeleteFunc(p.clusters[cluster], func(h int) bool { return h == host })
		p.retired = append(p.retired, host)
	}
}

// shuffled returns the hosts of a cluster. The oldest comes first more often, because the founder has no seed.
func (p *operatorPlanner) shuffled(cluster int) []int {
	hosts := slices.Clone(p.clusters[cluster])
	rest := hosts[p.IntN(4)/3:]
	p.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return hosts
}

// drawAction adds an action, with the steps that make it matter.
func (p *operatorPlanner) drawAction(cluster int) {
	kind, hosts := oneOf(p.Rand, p.allowed(allActions)...), p.shuffled(cluster)
	h, other := hosts[0], hosts[len(hosts)-1]
	down, variant := oneOf(p.Rand, .5, p.between(1, 20)), float64(p.IntN(3))
	if strings.HasPrefix(kind, "restart-") && p.IntN(2) == 0 {
		p.step(oneOf(p.Rand, "drain", "tag"), 0, 0, h)
	}
	switch kind {
	case "found":
		if len(p.clusters) > 1 {
			return
		}
		if p.IntN(3) > 0 {
			p.scaleIn(oneOf(p.Rand, "leave", "leave", "terminate", "unplug"), cluster, h)
		}
		p.foundCluster(p.spare(true), 1+p.IntN(2))
	case "invite":
		if room := maxMembers - len(hosts); room > 0 {
			p.scaleOut(cluster, 1+p.IntN(min(room, 2)))
		}
	case "clone":
		if len(hosts) < maxMembers && p.used < maxHosts {
			twin := p.spare(false)
			p.clusters[cluster] = append(p.clusters[cluster], twin)
			p.step(kind, 0, variant, h, twin)
		}
	case "leave", "terminate", "unplug":
		if p.IntN(2) == 0 {
			p.scaleIn(kind, cluster, h)
			return
		}
		for _, old := range hosts[:1+p.IntN(len(hosts))] { // a replacement, one by one
			p.scaleOut(cluster, 1)
			p.scaleIn(kind, cluster, old)
		}
	case "backup", "restore":
		p.step("backup", 0, 0, h)
		if kind == "restore" {
			p.drawOther(cluster)
			p.step(kind, down, float64(p.IntN(2)), h)
		}
	case "stop-all":
		p.step(kind, oneOf(p.Rand, 0, p.between(0, 3)), float64(p.IntN((len(hosts)+1)/2)), hosts...)
	case "start":
		p.step("stay-down", 0, variant, h)
		p.drawOther(cluster)
		p.step(kind, 0, 0, h)
	case "rotate-key":
		if h != other && p.IntN(2) == 0 {
			p.step("stay-down", 0, variant, other)
		}
		p.step(kind, 0, float64(p.IntN(2)), h)
	case "block": // half of the time with a second fault on that host, which one of the two hides
		p.step(kind, 0, variant, h)
		if p.IntN(2) == 0 {
			p.step(oneOf(p.Rand, "stay-down", "stay-down", "rebuild"), down, float64(p.IntN(3)), h)
		}
	case "restart-hook": // a failure begins while the runner is down
		p.add(fault{Kind: kind, At: p.at, For: p.between(5, 40), Hosts: []int{h}})
		if h != other {
			p.step("stay-down", 0, float64(1+p.IntN(2)), other)
		}
	case "drain", "tag", "stay-down":
		p.step(kind, 0, variant, h)
	default:
		p.step(kind, down, variant, h)
	}
}

// drawOther usually adds an action within another. It must not always, or a plan of one kind would never end.
func (p *operatorPlanner) drawOther(cluster int) {
	if p.IntN(4) > 0 {
		p.drawAction(cluster)
	}
}

func (p *operatorPlanner) drawFault(at float64) {
	kinds, hosts := p.allowed(operatorFaults), p.shuffled(p.IntN(len(p.clusters)))
	if len(kinds) == 0 {
		return
	}
	f := fault{Kind: oneOf(p.Rand, kinds...), At: at, For: oneOf(p.Rand, p.between(.1, 10), p.between(20, 90))}
	f.Hosts = hosts[:1]
	switch f.Kind {
	case "split":
		f.Hosts = hosts[:(len(hosts)+1)/2]
	case "cut":
		f.Peers = hosts[len(hosts)-1:]
	}
	p.add(f)
}
