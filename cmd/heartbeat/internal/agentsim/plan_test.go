//go:build linux && (amd64 || arm64)

package agentsim

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

// plan determines a run. All times in this package are seconds since the start of the run.
type plan struct {
	Seed      uint64
	Hosts     int  // at the start; join faults add more
	Rejoin    bool // leave.rejoin
	Workloads []string
	Faults    []fault
}

type fault struct {
	Kind   string
	At     float64
	For    float64 `json:",omitempty"`
	Amount float64 `json:",omitempty"` // a probability or a delay
	Hosts  []int
	Peers  []int `json:",omitempty"` // the other end of a link
}

func (p *plan) has(workload string) bool { return slices.Contains(p.Workloads, workload) }

var (
	networkFaults = strings.Fields("isolate split cut oneway reject loss delay narrow")
	allFaults     = append(strings.Fields("kill restart reboot power pause sleep slow full slowdisk move wipe lose "+
		"retire join rotate voters rolling-restart rolling-replace shutdown missed"), networkFaults...)
)

const (
	firstFault = 50.0 // the idle traffic is measured before
	voterCount = 3
)

// planner draws a plan.
type planner struct {
	plan
	*rand.Rand
	joined   int
	diskLost bool // most guarantees allow for only one

	missedUntil float64 // see missFailure
}

// newPlan enables a random subset of the given kinds of fault.
func newPlan(seed uint64, kinds []string) plan {
	p := &planner{plan: plan{Seed: seed}, Rand: rand.New(rand.NewPCG(seed, 0))}
	p.Hosts, p.Rejoin = oneOf(p.Rand, 3, 3, 4, 5, 5, 7), p.IntN(3) > 0
	p.Workloads = strings.Fields(oneOf(p.Rand, "sessions state", "sessions moves", "sessions backlog state", "leads"))
	slowDisks := slices.Contains(kinds, "slowdisk")
	kinds = slices.Clone(kinds)
	p.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	kinds = kinds[:min(len(kinds), 2+p.IntN(5))]
	if slices.Contains(kinds, "rotate") {
		p.Workloads = append(p.Workloads, "keys")
	}
	at, gap := firstFault, oneOf(p.Rand, 2.0, 5, 12)
	if p.has("leads") && slowDisks && p.IntN(2) == 0 { // its guarantee holds only without other faults
		p.add(fault{Kind: "slowdisk", At: at, For: 15, Amount: p.between(.5, 5), Hosts: []int{p.IntN(voterCount)}})
		at += 15
	}
	for range 8 + p.IntN(16) {
		at += p.ExpFloat64() * gap
		start, hosts := at, p.Perm(p.Hosts)
		if len(p.Faults) > 0 && p.IntN(2) == 0 { // during the recovery from a recent fault, often on its host
			recent := oneOf(p.Rand, p.Faults[max(0, len(p.Faults)-3):]...)
			start = recent.At + recent.For + p.ExpFloat64()*oneOf(p.Rand, .3, 2)
			if i := slices.Index(hosts, recent.Hosts[0]); i > 0 && p.IntN(2) == 0 {
				hosts[0], hosts[i] = hosts[i], hosts[0]
			}
		}
		p.draw(oneOf(p.Rand, kinds...), start, hosts)
	}
	if slices.Contains(kinds, "rolling-replace") && !p.has("leads") {
		p.replaceAll()
	}
	slices.SortStableFunc(p.Faults, func(a, b fault) int { return cmp.Compare(a.At, b.At) })
	return p.plan
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (p *planner) between(low, high float64) float64 { return low + p.Float64()*(high-low) }

func (p *planner) add(f fault) {
	for _, x := range []*float64{&f.At, &f.For, &f.Amount} {
		*x = math.Round(*x*100) / 100
	}
	p.Faults = append(p.Faults, f)
}

func (p *planner) draw(kind string, at float64, hosts []int) {
	f := fault{Kind: kind, At: at, Hosts: hosts[:1]}
	f.For = oneOf(p.Rand, p.between(.1, 4), p.between(4, 25), p.between(4, 25), p.between(25, 70))
	switch kind {
	case "kill", "restart", "reboot", "power":
		if p.IntN(7) == 0 {
			f.Hosts = hosts[:2+p.IntN(p.Hosts-1)]
		}
	case "split":
		f.Hosts = hosts[:2+p.IntN(p.Hosts-2)]
		f.For = oneOf(p.Rand, f.For, f.For, p.between(100, 180)) // until memberlist has forgotten the other side
	case "cut", "oneway", "reject":
		f.Peers = hosts[1:oneOf(p.Rand, 2, 2, 2+p.IntN(p.Hosts-1))]
		if p.IntN(2) == 0 {
			f.Hosts, f.Peers = f.Peers, f.Hosts
		}
	case "sleep", "narrow":
		f.For = p.between(40, 180)
	case "loss":
		f.Amount = p.between(.05, .4)
	case "delay", "slow", "slowdisk":
		f.Amount = p.between(.05, 1.5)
	case "voters":
		f.Hosts = hosts[:voterCount]
	case "wipe", "lose", "retire":
		if p.diskLost || kind != "wipe" && p.Hosts < 4 {
			return
		}
		p.diskLost = true
	case "shutdown": // of the whole cluster, from which the last host may not return
		last := fault{Kind: "restart", At: at + p.between(0, 3), For: f.For, Hosts: hosts[:1]}
		if !p.diskLost && p.Hosts >= 4 {
			last.Kind, p.diskLost = "retire", true
		}
		p.add(last)
		f.Kind, f.Hosts = "restart", hosts[1:]
	case "join":
		if p.joined < 2 {
			p.join(at)
		}
		return
	case "rolling-restart":
		gap := p.between(2, 12)
		for i, h := range hosts {
			p.add(fault{Kind: "restart", At: at + float64(i)*gap, For: p.between(.2, 2), Hosts: []int{h}})
		}
		return
	case "missed":
		p.missFailure(at, hosts)
		return
	case "rolling-replace":
		return
	}
	p.add(f)
}

// missFailure stops one host while another is absent, and starts an agent just as the absent one returns. Independent
// faults rarely nest like this.
func (p *planner) missFailure(at float64, hosts []int) {
	if at < p.missedUntil {
		return
	}
	absence := p.between(20, 90)
	p.missedUntil = at + absence
	p.add(fault{Kind: oneOf(p.Rand, "sleep", "sleep", "pause", "isolate"), At: at, For: absence, Hosts: hosts[:1]})
	stop := oneOf(p.Rand, "power", "kill", "reboot")
	p.add(fault{Kind: stop, At: at + p.between(0, 15), For: absence + 35, Hosts: hosts[1:2]})
	start, down := at+absence+p.between(-.5, 1), p.between(.1, 4)
	if p.joined < 2 && p.IntN(2) == 0 {
		p.join(start)
	} else {
		p.add(fault{Kind: oneOf(p.Rand, "kill", "restart"), At: start - down, For: down, Hosts: hosts[2:3]})
	}
}

func (p *planner) join(at float64) {
	p.add(fault{Kind: "join", At: at, Hosts: []int{p.Hosts + p.joined}})
	p.joined++
}

// replaceAll follows the other faults, because a host that is destroyed while it is cut off takes its data along.
func (p *planner) replaceAll() {
	at, gap := firstFault, p.between(4, 30)
	for _, f := range p.Faults {
		at = max(at, f.At+f.For+20)
	}
	for i := range p.Hosts {
		p.join(at)
		p.add(fault{Kind: "retire", At: at + 3, Hosts: []int{i}})
		at += gap
	}
}
