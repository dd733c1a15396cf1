package membership

import (
	"net/netip"
	"slices"
	"time"
)

// This file stands in for a core's owner in TestModel and TestSWIM: its process, network, memberlist and prober.

type status uint8

const (
	notStarted status = iota
	running
	paused     // its host queues packets and accepts connections
	killed     // its host refuses packets
	poweredOff // its host is silent
)

// node is a host. A restart replaces its process.
type node struct {
	*world
	id      int
	name    string
	life    uint32
	status  status
	changed time.Duration // when status last changed
	process
}

type process struct {
	core     *Core
	oracle   oracle
	wake     time.Duration      // of the latest Tick that was scheduled
	backlog  []func()           // what arrived during a pause
	peers    [maxNodes]rumor    // memberlist's table, with this node
	accusers [maxNodes][]string // of memberlist's suspicions
	packetAt [maxNodes]time.Duration
	via      [maxNodes]string
	missing  [maxNodes]bool // silent in the latest isolation check
	checking bool           // an isolation check is in progress
	turn     int            // of the routine probes
	health   int
}

// rumor is a message of memberlist, or an entry of its table.
type rumor struct {
	about *node
	state State
	inc   uint32
	life  uint32
	port  uint16
	by    string
}

func (m rumor) addr() netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(m.about.id + 1)}), m.port)
}

func (n *node) dead() bool { return n.status >= killed }

func (n *node) start() {
	if n.status == running || n.status == paused {
		return
	}
	cfg := n.cfg
	cfg.Self = n.name
	core, err := New(cfg, epoch.Add(n.now))
	if err != nil {
		n.t.Fatal(err)
	}
	n.life++
	n.status, n.changed, n.process = running, n.now, process{core: core}
	self := rumor{about: n, state: Alive, inc: 1, life: n.life, port: uint16(7946 + n.rand.IntN(2))}
	n.peers[n.id] = self
	n.step(Joined{Name: n.name, Addr: self.addr(), Incarnation: 1, Life: n.life, Rolls: n.rolls, KnowsRemovals: n.rolls})
	for _, other := range n.others(nil) {
		n.after(time.Millisecond, func() { n.pushPull(other) })
	}
	if n.transcript != nil { // it begins each routine probe itself
		return
	}
	n.every(time.Second, n.probeNext)
	n.every(10*time.Second, func() { n.pushPull(n.anyNode()) })
	n.every(3*time.Second, n.heal)
	n.every(2*time.Second, n.checkDetection)
}

func (n *node) stop(how status) {
	if !n.dead() {
		n.status, n.changed = how, n.now
	}
}

func (n *node) leave() {
	n.gossip(rumor{about: n, state: Left, inc: n.peers[n.id].inc})
	n.after(time.Second/2, func() { n.stop(killed) })
}

func (n *node) pause(d time.Duration) {
	if n.status != running {
		return
	}
	life := n.life
	n.status, n.changed = paused, n.now
	n.schedule(d, func() {
		if n.status != paused || n.life != life {
			return
		}
		n.status, n.changed = running, n.now
		if d > 10*time.Second {
			n.step(Resumed{epoch.Add(n.now)})
		}
		n.step(Slow{true})
		for _, do := range n.backlog {
			n.after(0, do)
		}
		n.backlog = nil
		n.after(time.Second, func() { n.step(Slow{false}) })
	})
}

// handle runs do in the node's process, as soon as that runs.
func (n *node) handle(do func()) {
	switch n.status {
	case running:
		do()
	case paused:
		n.backlog = append(n.backlog, do)
	}
}

func (n *node) after(d time.Duration, do func()) {
	life := n.life
	n.schedule(d, func() {
		if n.life == life {
			n.handle(do)
		}
	})
}

func (n *node) every(d time.Duration, do func()) {
	var again func()
	again = func() { do(); n.after(d, again) }
	n.after(n.upTo(d), again)
}

// others returns the other nodes that match, or all of them.
func (n *node) others(match func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(n.nodes), func(o *node) bool { return o == n || match != nil && !match(o) })
}

func (n *node) holds(o *node) bool { return n.peers[o.id].state.held() }

// The network.

func (n *node) reaches(to *node) bool {
	return !n.cut[n.id][to.id] && to.status != poweredOff && n.rand.Float64() >= n.loss[to.id]
}

// send delivers a packet, unless it is lost. The message is only for transcripts: see describeMessage.
func (n *node) send(to *node, message any, deliver func()) {
	arrives := n.reaches(to)
	n.printMessage(to, message, arrives)
	if arrives {
		to.after(time.Millisecond+n.upTo(20*time.Millisecond), func() {
			to.packetAt[n.id] = n.now
			if to.oracle.members[n.id].state == Suspect {
				to.step(Heard{Subject: n.name})
			}
			deliver()
		})
	}
}

func (n *node) sendAll(to []Target, message any, deliver func(*node)) {
	for _, target := range to {
		o := n.named(target.Name)
		n.send(o, message, func() { deliver(o) })
	}
}

// broadcast stands in for gossip, which is slower than a direct packet and is repeated.
func (n *node) broadcast(message any, deliver func(*node)) {
	for _, o := range n.others(n.holds) {
		for round := range time.Duration(2) {
			n.after(round*200*time.Millisecond+n.upTo(200*time.Millisecond), func() {
				n.send(o, gossiped{message}, func() { deliver(o) })
			})
		}
	}
}

// memberlist.

func (n *node) gossip(m rumor) { n.broadcast(m, func(o *node) { o.receive(m) }) }

// receive passes a message through the tap to memberlist.
func (n *node) receive(m rumor) {
	switch m.state {
	case Alive:
		n.step(Refuted{m.about.name, m.inc})
	case Suspect:
		n.step(Accused{Subject: m.about.name, Incarnation: m.inc, Accuser: m.by, Source: SourceInbound})
	}
	n.merge(m)
}

// merge applies SWIM's rules to memberlist's table, and gossips what was new.
func (n *node) merge(m rumor) {
	id, name := m.about.id, m.about.name
	known := n.peers[id]
	switch {
	case m.about == n:
		if m.inc >= known.inc && (m.state != Alive || m.life != n.life) {
			n.refute(m.inc)
		}
		return
	case m.state == Alive && known.state.held() && m.port != known.port:
		n.step(Conflict{Name: name, Ours: known.addr(), Theirs: m.addr()})
		return
	case m.state == Alive && m.inc > known.inc:
		n.peers[id], n.accusers[id] = m, nil
		if in := (Joined{Name: name, Addr: m.addr(), Incarnation: m.inc, Life: m.life, Rolls: n.rolls, KnowsRemovals: n.rolls}); known.state.held() {
			n.step(Updated(in))
		} else {
			n.step(in)
		}
	case m.state == Alive, m.inc < known.inc, !known.state.held():
		return
	case m.state == Suspect:
		if slices.Contains(n.accusers[id], m.by) {
			return
		}
		n.peers[id].state, n.peers[id].inc, n.peers[id].by = Suspect, m.inc, m.by
		n.accusers[id] = append(n.accusers[id], m.by)
		n.step(Accused{Subject: name, Incarnation: m.inc, Accuser: m.by, Source: SourceOutbound})
		timeout := n.cfg.LongestSuspicion
		if len(n.accusers[id]) >= 3 || len(n.others(n.holds)) < 3 {
			timeout = n.cfg.Verdicts.EngineTimeout
		}
		n.after(timeout, func() {
			if n.peers[id].state == Suspect {
				n.merge(rumor{about: m.about, state: Failed, inc: m.inc})
			}
		})
	default:
		n.peers[id].state, n.peers[id].inc = m.state, m.inc
		if m.state == Left {
			n.step(EngineLeft{name, m.inc})
			n.step(Expected{Name: name, Back: id%2 == 0}) // these hosts are only stopped
		} else {
			n.step(EngineFailed{name, m.inc})
		}
	}
	n.gossip(m)
}

func (n *node) restore(o *node, life uint32) {
	m, before := &n.peers[o.id], n.peers[o.id].state
	if m.life != life || before != Suspect && before != Failed {
		return
	}
	m.state, n.accusers[o.id] = Alive, nil
	if before == Failed {
		n.step(Joined{Name: o.name, Addr: m.addr(), Incarnation: m.inc, Life: life, Rolls: true, KnowsRemovals: true})
	}
}

func (n *node) refute(inc uint32) {
	if self := &n.peers[n.id]; inc >= self.inc {
		self.inc = inc + 1
		n.step(Refuted{n.name, self.inc})
		n.gossip(*self)
	}
}

// sendAccusation sends this node's accusation directly, without gossip.
func (n *node) sendAccusation(to, subject *node, inc uint32) {
	n.send(to, rumor{about: subject, state: Suspect, inc: inc, by: n.name}, func() { to.accusedBy(n, subject, inc) })
}

// accusedBy handles an accusation that was sent directly. A stale one is answered with the refutation (rule 5).
func (n *node) accusedBy(from, subject *node, inc uint32) {
	n.receive(rumor{about: subject, state: Suspect, inc: inc, by: from.name})
	if m := n.peers[subject.id]; m.state == Alive && m.inc > inc {
		n.send(from, m, func() { from.receive(m) })
	}
}

// pushPull exchanges state, unseen by the tap. As in memberlist, a failure in the other's table is only a suspicion.
func (n *node) pushPull(o *node) {
	push := func(from, to *node, then func()) {
		peers, records := from.peers, from.core.Records(epoch.Add(n.now))
		removals := from.core.Removals()
		stable, shared := from.core.Stable(), from.core.Share().Stable
		from.send(to, "member list", func() {
			for _, m := range peers {
				if m.state == Suspect || m.state == Failed {
					m.state, m.by = Suspect, to.name
				}
				if m.about != nil {
					to.merge(m)
				}
			}
			for _, r := range records {
				r.By = from.name
				if r.State == Failed && to.core.table.get(r.Name) == nil { // as after a restart
					to.step(Awaited{Names: []string{r.Name}, Stable: stable})
					defer to.step(Awaited{})
				}
				to.step(r)
				if r.State == Failed && r.Age > 10*time.Second {
					to.step(Outdated{Contested: []string{r.Name}})
				}
			}
			if to.core.now < time.Minute || removals != nil {
				joins := to.core.now < time.Second || to.core.Returning()
				to.step(Inherited{Stable: shared, Routine: !joins, Removals: removals})
			}
			then()
		})
	}
	if o != n {
		push(n, o, func() { push(o, n, func() {}) })
	}
}

func (n *node) heal() {
	for _, o := range n.others(func(o *node) bool { return !n.holds(o) }) {
		n.ping(o, func() { n.step(Reached{o.name}); n.pushPull(o); n.step(Healed{Name: o.name}) })
	}
}

// The prober.

func (n *node) ping(o *node, acked func()) {
	life := n.life
	n.send(o, "ping", func() {
		if n.life == life {
			o.send(n, "ack", acked)
		}
	})
}

// probeResult is the result of a probe. via names the relay that brought the answer.
type probeResult struct {
	answered, refused bool
	via               string
}

// probe pings a member directly and then through relays. It calls done once: at an answer, a refusal or the timeout.
func (n *node) probe(o *node, timeout time.Duration, done func(probeResult)) {
	over, life := false, n.life
	finish := func(r probeResult) {
		if !over && n.life == life {
			over = true
			done(r)
		}
	}
	refuses := o.status == killed && n.reaches(o) && o.reaches(n) || n.reject && n.cut[n.id][o.id]
	if refuses {
		n.after(5*time.Millisecond, func() { finish(probeResult{refused: true}) })
		return
	}
	n.ping(o, func() { finish(probeResult{answered: true}) })
	n.after(timeout/2, func() {
		if over {
			return
		}
		n.ping(o, func() { finish(probeResult{answered: true}) })
		for _, relay := range n.others(func(r *node) bool { return r != o && n.holds(r) }) {
			n.send(relay, "ping-req "+o.name, func() {
				relay.ping(o, func() {
					relay.send(n, "ack of "+o.name, func() { finish(probeResult{answered: true, via: relay.name}) })
				})
			})
		}
		n.after(timeout/2, func() { finish(probeResult{}) })
	})
}

// probeNext sends the routine probe to the next member.
func (n *node) probeNext() {
	held := n.others(n.holds)
	if n.turn++; len(held) == 0 {
		return
	}
	n.probeRoutinely(held[n.turn%len(held)])
}

func (n *node) probeRoutinely(o *node) {
	inc := n.peers[o.id].inc
	// memberlist's ping repeats an accusation. During faults the model omits that, so that more suspicions expire.
	if n.peers[o.id].state == Suspect && n.now >= faultsUntil {
		n.sendAccusation(o, o, inc)
	}
	n.probe(o, n.cfg.Verdicts.ProbeInterval, func(r probeResult) {
		if r == (probeResult{answered: true}) && n.health == 0 && n.via[o.id] == "" {
			return
		}
		if r.answered {
			n.health, n.via[o.id] = max(n.health-1, 0), r.via
			n.step(Routed{o.name, r.via})
		} else {
			n.health = min(n.health+1, 7)
			n.merge(rumor{about: o, state: Suspect, inc: inc, by: n.name})
			n.findSilent()
		}
		n.step(Health{n.health})
		n.step(Congested{n.health == 1}) // briefly, because lasting congestion lifts the bounds on detection
	})
}

// findSilent reports the silent members if they are the majority, and then polls them until they answer (rule 10).
func (n *node) findSilent() {
	asked := n.others(func(o *node) bool { return n.holds(o) || n.oracle.members[o.id].state.held() })
	if n.checking || len(asked) < 2 && !slices.Contains(n.missing[:], true) {
		return
	}
	n.checking = true
	answers := n.pingAll(asked)
	n.after(3*time.Second, func() {
		var call RollCall
		most, missing := 2*(len(answers)+1) < len(asked)+1, [maxNodes]bool{}
		for _, o := range asked {
			switch {
			case answers[o] && n.missing[o.id]:
				call.Answering = append(call.Answering, o.name)
			case !answers[o] && !n.missing[o.id] && most:
				call.Silent = append(call.Silent, o.name)
			}
			missing[o.id] = !answers[o] && (most || n.missing[o.id])
		}
		n.checking, n.missing = false, missing
		if n.step(call); slices.Contains(missing[:], true) {
			n.findSilent()
		}
	})
}

// pingAll returns a set that fills as the members answer.
func (n *node) pingAll(members []*node) map[*node]bool {
	answers := map[*node]bool{}
	for _, o := range members {
		if o == n {
			answers[o] = true
			continue
		}
		n.probe(o, n.cfg.Verdicts.ProbeTimeout*4/5, func(r probeResult) {
			if r.answered {
				answers[o] = true
			}
		})
	}
	return answers
}

func (n *node) pingControls(controls []Target) map[*node]bool {
	var members []*node
	for _, c := range controls {
		members = append(members, n.named(c.Name))
	}
	return n.pingAll(members)
}

func (n *node) probeSuspect(e Probe) {
	o, controls := n.named(e.Subject.Name), n.pingControls(e.Controls)
	if !e.Last { // a witness's ping carries the accusation
		n.sendAccusation(o, o, e.Incarnation)
	}
	if e.Connect && o.status == paused && n.reaches(o) && o.reaches(n) {
		n.after(300*time.Millisecond, func() { n.step(Accepted{o.name, e.Incarnation}) })
	}
	n.probe(o, n.cfg.Verdicts.ProbeTimeout+e.Wait, func(r probeResult) {
		in := Probed{Subject: o.name, Incarnation: e.Incarnation, Last: e.Last, Answered: r.answered, Refused: r.refused,
			ControlsAsked: len(e.Controls), ControlsAnswered: len(controls)}
		if e.AnyControl {
			in.ControlsAsked, in.ControlsAnswered = 1, min(len(controls), 1)
		}
		n.step(in)
	})
}

func (n *node) probeExtended(e PatientProbe) {
	o, controls, answers := n.named(e.Subject.Name), n.pingControls(e.Controls), 0
	for range 12 {
		n.ping(o, func() { answers++ })
	}
	n.after(2*time.Second, func() {
		n.step(PatientlyProbed{Subject: o.name, Pings: 12, Answers: answers,
			ControlsAsked: len(e.Controls), ControlsAnswered: len(controls)})
	})
}

// The owner.

// step gives the core an input, and has the oracle check the effects before they are executed.
func (n *node) step(in Input) {
	effects := n.core.Step(epoch.Add(n.now), in)
	err := n.core.checkInvariants()
	n.require(err == nil, "%v", err)
	n.observe(in, effects)
	for _, e := range effects {
		n.after(0, func() { n.execute(e) })
	}
	if at, ok := n.core.NextWake(); ok && (n.wake <= n.now || at.Sub(epoch) < n.wake) {
		wake := at.Sub(epoch)
		n.require(wake > n.now, "the next wake, %v, is not in the future", wake)
		n.wake = wake
		n.after(wake-n.now, func() {
			if n.wake == wake {
				n.step(Tick{})
			}
		})
	}
}

func (n *node) execute(e Effect) {
	n.printDecision(e)
	switch e := e.(type) {
	case Changed, Reachability, RouteChanged, ProbationBegan: // the oracle is the subscriber
	case Probe:
		n.probeSuspect(e)
	case PatientProbe:
		n.probeExtended(e)
	case Check:
		n.probe(n.named(e.Subject.Name), n.cfg.Verdicts.ProbeTimeout/3, func(r probeResult) {
			n.step(Checked{Subject: e.Subject.Name, Incarnation: e.Incarnation, Answered: r.answered})
		})
	case Verify:
		o := n.named(e.Subject.Name)
		inc := n.peers[o.id].inc
		n.probe(o, n.cfg.Verdicts.ProbeInterval, func(r probeResult) {
			n.step(Verified{Subject: o.name, Answered: r.answered})
			if !r.answered {
				n.merge(rumor{about: o, state: Suspect, inc: inc, by: n.name})
			}
		})
	case Listen:
		if at := n.packetAt[n.named(e.Subject.Name).id]; at != 0 {
			n.step(Heard{e.Subject.Name, epoch.Add(at)})
		}
	case Testify:
		deliver := func(o *node) {
			o.step(Testified{e.Findings})
			if m := o.peers[n.named(e.Subject).id]; m.state == Alive && m.inc > e.Incarnation && e.Asker != "" {
				o.send(n, m, func() { n.receive(m) })
			}
		}
		if n.sendAll(e.To, e, deliver); !e.Quietly {
			n.broadcast(e, deliver)
		}
	case Summon:
		for _, target := range e.To {
			n.sendAccusation(n.named(target.Name), n.named(e.Subject), e.Incarnation)
		}
	case Doubt:
		n.broadcast(e, func(o *node) { o.step(e) })
	case Refute:
		n.refute(e.Incarnation)
	case Confirm:
		n.accusedBy(n, n.named(e.Subject), e.Incarnation)
	case GiveUp:
		n.merge(rumor{about: n.named(e.Subject), state: Failed, inc: e.Incarnation})
	case SendRoll:
		for _, page := range e.Pages {
			n.sendAll(e.To, "roll", func(o *node) { o.step(RollReceived{page}) })
		}
	case Evict:
		if m := &n.peers[n.named(e.Subject).id]; m.state.held() && m.inc <= e.Incarnation {
			m.state = Failed
			n.step(EngineFailed{e.Subject, m.inc})
		}
	case Restore:
		n.restore(n.named(e.Subject), e.Life)
	case Reconcile:
		n.pushPull(n.named(e.Subject.Name))
	case Proposal:
		var saved []string
		for _, o := range n.others(n.holds) {
			n.send(o, "proposal", func() {
				o.step(Removals{List: e.Removals})
				o.send(n, "proposal saved", func() { saved = append(saved, o.name) })
			})
		}
		n.after(3*time.Second, func() { n.step(ProposalSaved{Removals: e.Removals, By: saved}) })
	case Save: // the model has no disk
	default:
		n.t.Fatalf("the model cannot execute %T", e)
	}
}
