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
	Rejoin    bool // leave.rejoin is true; otherwise it is unset, or false with the option noRejoin
	Workloads []string
	Options   []string `json:",omitempty"`
	Faults    []fault
}

// The options of a plan.
const (
	oneSeed    = "oneseed"    // the first host is the only seed; otherwise each start gets all current addresses
	unattended = "unattended" // no operator removes lost hosts or names new voters
	ephemeral  = "ephemeral"  // all hosts but the first three are
	drift      = "drift"      // the clocks that measure leases run at different rates
	wan        = "wan"        // that profile, and 30 ms of latency
	noDataDir  = "nodir"
	noRejoin   = "norejoin" // leave.rejoin is false, so a stop ends the membership
	byHand     = "byhand"   // there are no seeds: an operator joins each host once
	zones      = "zones"    // each zoneSize consecutive hosts have the same tag "zone"
	// asksStatus makes the workload "sentences" call status. That sends queries and starts link tests, which can repair
	// what another check is looking for.
	asksStatus = "status"
)

var allOptions = []string{oneSeed, unattended, ephemeral, drift, wan, noDataDir, noRejoin, byHand, zones, asksStatus}

type fault struct {
	Kind   string
	At     float64
	For    float64 `json:",omitempty"`
	Amount float64 `json:",omitempty"` // a probability, a delay or a percentage of a core
	Hosts  []int
	Peers  []int `json:",omitempty"` // the other end of a link
}

func (p *plan) has(workload string) bool { return slices.Contains(p.Workloads, workload) }
func (p *plan) option(name string) bool  { return slices.Contains(p.Options, name) }

// slowness is how much longer than with the lan profile the agents may take. It is the ratio of the probe intervals.
func (p *plan) slowness() float64 {
	if p.option(wan) {
		return 5
	}
	return 1
}

var (
	networkFaults = strings.Fields("isolate split cut oneway reject loss delay narrow noudp notcp")
	allFaults     = append(strings.Fields("kill restart reboot power pause sleep slow cpu full slowdisk move wipe lose "+
		"retire join rotate voters rolling-restart rolling-replace shutdown missed flap upgrade rolling-upgrade "+
		"return-apart shift straggler full-stop pause-kill bare-boot"), networkFaults...)
	// silencing are the kinds for which the guarantees state the time of a verdict, or that there is none.
	silencing = strings.Fields("kill restart power pause sleep isolate split lose retire")
)

const (
	firstFault   = 50.0 // the idle traffic is measured before
	voterCount   = 3
	maxJoins     = 2
	zoneSize     = 3  // enough for an owner of sessions and two replicas
	largeCluster = 13 // hosts, of which a minority is enough for a mass failure
)

// planner draws a plan.
type planner struct {
	plan
	*rand.Rand
	kinds    []string // that it may use
	joined   int
	diskLost bool // most guarantees allow for only one

	missedUntil, flapsUntil, shiftsUntil float64 // see missFailure, flap and shiftSplit
}

// newPlan draws a cluster, and faults of the given kinds. Consecutive seeds take turns in the style of their plans, so
// that a short search has all.
func newPlan(seed uint64, kinds []string) plan {
	p := &planner{Seed: seed, Rand: rand.New(rand.NewPCG(seed, 0)), kinds: kinds}
	p.Hosts, p.Rejoin = oneOf(p.Rand, 3, 3, 4, 4, 5, 5, 7), p.IntN(4) == 0
	p.Workloads = strings.Fields(oneOf(p.Rand, "sessions state", "sessions moves", "sessions backlog state", "state",
		"leads", "leads"))
	large := seed%16 == 15
	if large {
		p.Hosts, p.Workloads = oneOf(p.Rand, largeCluster, 14, 16, 20), []string{oneOf(p.Rand, "state", "sessions")}
	}
	if p.IntN(5) == 0 {
		p.Workloads = append(p.Workloads, "keys")
	}
	p.Workloads = append(p.Workloads, "sentences")
	p.drawOptions()
	switch {
	case large:
		p.drawMassFailures()
	case seed%3 == 0:
		p.drawLoneFaults()
	default:
		p.drawOverlappingFaults()
	}
	p.drawZones()
	slices.SortStableFunc(p.Faults, func(a, b fault) int { return cmp.Compare(a.At, b.At) })
	return p.plan
}

func (p *planner) drawOptions() {
	enable := func(option string, probability float64, possible bool) {
		if p.Float64() < probability && possible {
			p.Options = append(p.Options, option)
		}
	}
	enable(oneSeed, .8, true)
	enable(unattended, .8, true)
	enable(asksStatus, .25, true)
	enable(ephemeral, .25, p.Hosts > firstEphemeral)
	enable(drift, .75, p.has("leads"))
	enable(wan, .1, !p.has("leads") && p.Hosts < largeCluster)
	enable(noDataDir, .5, !p.has("sessions") && !p.has("leads"))
	enable(noRejoin, .15, !p.Rejoin)
	enable(byHand, .2, !p.option(noDataDir) && !p.option(noRejoin) && !p.option(ephemeral))
	if p.option(byHand) { // without seeds, a host needs its disk, and its peers need their addresses
		p.Options = slices.DeleteFunc(p.Options, func(option string) bool { return option == oneSeed })
		p.joined = maxJoins
	}
}

// drawZones may end the plan with the loss of the second zone, which is a minority without the seed. It waits for the
// recovery from the other faults, because a zone that is destroyed while it is cut off takes its data along.
func (p *planner) drawZones() {
	if p.Hosts <= zoneSize || p.IntN(2) == 0 {
		return
	}
	p.Options = append(p.Options, zones)
	replaced := slices.ContainsFunc(p.Faults, func(f fault) bool { return f.Kind == "retire" })
	mayLose := slices.Contains(p.kinds, "lose") && !p.diskLost && !replaced
	if !mayLose || !p.has("sessions") {
		return
	}
	loss := fault{Kind: "lose", At: firstFault}
	for _, f := range p.Faults {
		loss.At = max(loss.At, f.At+f.For+2*calm*p.slowness())
	}
	for i := zoneSize; i < min(2*zoneSize, p.Hosts); i++ {
		loss.Hosts = append(loss.Hosts, i)
	}
	p.add(loss)
}

// pick returns one of the preferred kinds that it may use, or else any other.
func (p *planner) pick(preferred []string) string {
	both := slices.DeleteFunc(slices.Clone(preferred), func(kind string) bool { return !slices.Contains(p.kinds, kind) })
	if len(both) == 0 {
		both = p.kinds
	}
	return oneOf(p.Rand, both...)
}

// drawLoneFaults lets the cluster recover from each fault. Half are just short enough to cause no verdict. The first is
// the closest split, for long enough that each side decides whether it is the majority.
func (p *planner) drawLoneFaults() {
	at, rest := firstFault, 33*p.slowness()
	if slices.Contains(p.kinds, "split") {
		p.add(fault{Kind: "split", At: at, For: 55 * p.slowness(), Hosts: p.Perm(p.Hosts)[:p.Hosts/2]})
		at += 55*p.slowness() + rest
	}
	if p.has("leads") && slices.Contains(p.kinds, "rolling-upgrade") {
		at += 15 // see onlyUpgrades
		p.draw("rolling-upgrade", at, p.Perm(p.Hosts))
		at = math.Round(p.Faults[len(p.Faults)-1].At + 5 + rest)
	}
	if slices.Contains(p.kinds, "full-stop") && p.IntN(3) == 0 {
		at = p.stopAll(at, p.Perm(p.Hosts)) + 2*rest
	}
	for range 5 {
		before := len(p.Faults)
		p.draw(p.pick(silencing), at, p.Perm(p.Hosts))
		if len(p.Faults) == before {
			continue
		}
		f := &p.Faults[len(p.Faults)-1]
		brief := cmp.Or(map[string]float64{"pause": 4.7, "sleep": 4.2}[f.Kind], 3.7)
		f.For = oneOf(p.Rand, brief, 26*p.slowness())
		at = math.Round(f.At + f.For + rest)
	}
}

// drawMassFailures hits many hosts at once, in half of the plans while they are short of CPU.
func (p *planner) drawMassFailures() {
	at, massive := firstFault, strings.Fields("split split power power kill pause sleep")
	if slices.Contains(p.kinds, "cpu") && p.IntN(2) == 0 {
		p.add(fault{Kind: "cpu", At: at, For: p.between(20, 60), Amount: p.between(.05, .6), Hosts: p.Perm(p.Hosts)})
	}
	for range 3 {
		kind, hosts, length := p.pick(massive), p.Perm(p.Hosts), oneOf(p.Rand, 3.0, 20, 20)
		if slices.Contains(massive, kind) {
			p.add(fault{Kind: kind, At: at, For: length, Hosts: hosts[:6+p.IntN(p.Hosts/2-5)]})
		} else {
			p.draw(kind, at, hosts)
		}
		at += length + oneOf(p.Rand, p.between(0, 10), 32)
	}
}

// drawOverlappingFaults enables a random subset of the kinds.
func (p *planner) drawOverlappingFaults() {
	slowDisks, flaps := slices.Contains(p.kinds, "slowdisk"), slices.Contains(p.kinds, "flap")
	kinds := slices.Clone(p.kinds)
	p.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	kinds = kinds[:min(len(kinds), 2+p.IntN(5))]
	if p.has("leads") && flaps && p.IntN(2) == 0 { // only many failovers find a lease that ends a moment late
		kinds = append(kinds, "flap")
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
	if slices.Contains(kinds, "rolling-replace") && !p.has("leads") && !p.option(ephemeral) && !p.option(byHand) {
		p.Options = slices.DeleteFunc(p.Options, func(option string) bool { return option == oneSeed })
		p.replaceAll()
	}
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
	case "kill", "restart", "upgrade", "reboot", "power":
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
	case "pause-kill", "bare-boot":
		f.For *= 2
	case "noudp", "notcp":
		f.For = p.between(20, 120)
	case "cpu":
		f.Amount, f.Hosts = p.between(.05, .6), hosts[:1+p.IntN(p.Hosts)]
	case "rotate":
		if !p.has("keys") {
			p.Workloads = append(p.Workloads, "keys")
		}
	case "move":
		if p.indispensable(hosts[0]) || p.option(byHand) {
			return
		}
	case "flap":
		p.flap(at, hosts[:1])
		return
	case "loss":
		f.Amount = p.between(.05, .4)
	case "delay", "slow", "slowdisk":
		f.Amount = p.between(.05, 1.5)
	case "voters":
		f.Hosts = hosts[:voterCount]
	case "wipe", "lose", "retire":
		if p.diskLost || kind == "wipe" && p.option(byHand) || kind != "wipe" && (p.Hosts < 4 || p.indispensable(hosts[0])) {
			return
		}
		p.diskLost = true
		if kind == "retire" && slices.Contains(p.kinds, "isolate") && p.IntN(2) == 0 { // its last messages need repeating
			p.add(fault{Kind: "isolate", At: at - .1, For: p.between(.2, briefCut), Hosts: f.Hosts})
		}
	case "shutdown": // of the whole cluster, from which the last host may not return
		last := fault{Kind: "restart", At: at + p.between(0, 3), For: f.For, Hosts: hosts[:1]}
		if !p.diskLost && p.Hosts >= 4 && !p.indispensable(hosts[0]) {
			last.Kind, p.diskLost = "retire", true
		}
		p.add(last)
		f.Kind, f.Hosts = "restart", hosts[1:]
	case "join":
		if p.joined < maxJoins {
			p.join(at)
		}
		return
	case "rolling-restart":
		gap := p.between(2, 12)
		for i, h := range hosts {
			p.add(fault{Kind: "restart", At: at + float64(i)*gap, For: p.between(.2, 2), Hosts: []int{h}})
		}
		return
	case "rolling-upgrade":
		gap := p.between(upgradeGap+briefUpgrade+.1, 12)
		for i, h := range hosts {
			p.add(fault{Kind: "upgrade", At: at + float64(i)*gap, For: p.between(.2, briefUpgrade), Hosts: []int{h}})
		}
		return
	case "return-apart":
		p.returnApart(at, hosts[:2+p.IntN(p.Hosts-2)])
		return
	case "shift":
		p.shiftSplit(at, hosts)
		return
	case "full-stop":
		p.stopAll(at, hosts)
		return
	case "straggler":
		p.leaveStraggler(at, hosts)
		return
	case "missed":
		p.missFailure(at, hosts)
		return
	case "rolling-replace":
		return
	}
	p.add(f)
}

// indispensable reports whether the cluster needs the host at its address: as the only seed, or for its majority.
func (p *planner) indispensable(host int) bool {
	return p.option(oneSeed) && host == 0 || p.option(ephemeral) && host < firstEphemeral
}

// flap repeats an outage that outlasts a lease. In half of the cases, the host also gets its packets late.
func (p *planner) flap(at float64, host []int) {
	if at < p.flapsUntil {
		return
	}
	kind, length, period := oneOf(p.Rand, "kill", "kill", "pause", "isolate"), p.between(11, 14), p.between(20, 30)
	const times = 4
	p.flapsUntil = at + times*period
	if p.IntN(2) == 0 {
		p.add(fault{Kind: "delay", At: at, For: times * period, Amount: p.between(.2, .5), Hosts: host})
	}
	for i := range times {
		p.add(fault{Kind: kind, At: at + float64(i+1)*period - length, For: length, Hosts: host})
	}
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
	if p.joined < maxJoins && p.IntN(2) == 0 {
		p.join(start)
	} else {
		p.add(fault{Kind: oneOf(p.Rand, "kill", "restart"), At: start - down, For: down, Hosts: hosts[2:3]})
	}
}

// returnApart stops several agents cleanly, and starts them again beyond a partition that begins meanwhile.
func (p *planner) returnApart(at float64, hosts []int) {
	kind, gap := oneOf(p.Rand, "restart", "restart", "upgrade"), oneOf(p.Rand, 0, p.between(0, 3))
	cut := at + gap*float64(len(hosts)) + p.between(0, 5)
	for i, h := range hosts {
		stop := at + gap*float64(i)
		p.add(fault{Kind: kind, At: stop, For: cut - stop + p.between(.1, 5), Hosts: []int{h}})
	}
	p.add(fault{Kind: "split", At: cut, For: p.between(60, 100), Hosts: hosts})
}

// shiftSplit moves hosts between the sides of a split without healing it, often just when the majority removes the
// others. Hosts may join or be replaced meanwhile.
func (p *planner) shiftSplit(at float64, hosts []int) {
	if at < p.shiftsUntil {
		return
	}
	side := slices.Clone(hosts[:p.Hosts/2])
	for range 2 + p.IntN(3) {
		length := math.Round(100*oneOf(p.Rand, p.between(33, 45), p.between(33, 45), p.between(10, 100))*p.slowness()) / 100
		p.add(fault{Kind: "split", At: at, For: length, Hosts: slices.Clone(side)})
		if kind := oneOf(p.Rand, "join", "lose", "power", ""); slices.Contains(p.kinds, kind) {
			p.draw(kind, at+p.between(0, length), p.Perm(p.Hosts))
		}
		at += length
		if moved := oneOf(p.Rand, hosts...); !slices.Contains(side, moved) {
			side = append(side, moved)
		} else if len(side) > 1 {
			side = slices.DeleteFunc(side, func(h int) bool { return h == moved })
		}
	}
	p.shiftsUntil = at
}

// stopAll stops all agents, at once or in quick succession. Some of them stay down for long, or return beyond a
// partition. It returns when that ends.
func (p *planner) stopAll(at float64, hosts []int) (end float64) {
	spread, length := oneOf(p.Rand, 0, 0, .5, 2), 75*p.slowness()
	late := hosts[:1+p.IntN(p.Hosts/2)]
	if p.IntN(2) == 0 {
		p.add(fault{Kind: "split", At: at + 6, For: length, Hosts: late})
		late = nil
	}
	for i, h := range hosts {
		f := fault{Kind: "restart", At: at + p.between(0, spread), For: p.between(6, 12), Hosts: []int{h}}
		if i < len(late) {
			f.For = length
		}
		p.add(f)
	}
	return at + 6 + length
}

// leaveStraggler keeps one agent stopped while all others restart, at once or in turn.
func (p *planner) leaveStraggler(at float64, hosts []int) {
	gap := oneOf(p.Rand, 0, p.between(0, 5))
	p.add(fault{Kind: "restart", At: at, For: 60 + gap*float64(len(hosts)), Hosts: hosts[:1]})
	at += p.between(6, 20)
	for i, h := range hosts[1:] {
		kind := oneOf(p.Rand, "restart", "upgrade", "kill")
		p.add(fault{Kind: kind, At: at + gap*float64(i), For: p.between(.2, 4), Hosts: []int{h}})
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
