package probe

import (
	"context"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// The number of pings to the subject in one probe, spread over half of probe.timeout, because a single ping is lost too
// easily. Each control gets one.
const (
	pingsAsWitness = 2
	pingsAtLast    = 3
)

// earlyReport is when a probe reports its interim result, in tenths of probe.timeout. By then the last ping is at least
// a fifteenth of the timeout old.
const earlyReport = 4

// Look probes the subject and the controls at the same time, and reports the result to the core, which limits
// concurrent probes.
func (e *Prober) Look(ctx context.Context, p membership.Probe) {
	outcome, ok := e.LookAt(ctx, p, func(early membership.Probed) { e.node.Tell(early) })
	if !ok {
		return
	}
	e.node.Tell(outcome)
}

// LookAt runs a probe. It returns as soon as the subject answers, or after probe.timeout plus p.Wait, and returns false
// if the node is closing. If the subject has not answered early on, it calls tellEarly, sooner if the subject's host
// refuses the pings. While most controls are silent too, it waits for them for up to longestLook, and then gives the
// subject slightly longer than they took, because the network, the controls or this node may be slow.
func (e *Prober) LookAt(ctx context.Context, p membership.Probe, tellEarly func(membership.Probed)) (membership.Probed, bool) {
	pings := pingsAsWitness
	if p.Last {
		pings = pingsAtLast
	}
	over := make(chan struct{})
	defer close(over)
	subject, began := make(chan bool, 2*pings+6), time.Now()
	tcp := &handshake{reported: make(chan struct{})}
	for i := range pings {
		delay := time.Duration(i) * e.cfg.ProbeTimeout / time.Duration(2*pings)
		if p.Last { // every node sends these
			e.pingBare(delay, p.Subject, subject, over)
		} else {
			e.pingPatiently(delay, p.Subject, subject, over)
		}
		if p.Connect && !e.cfg.DisableTCPProbes {
			e.connect(delay+e.cfg.ProbeTimeout/heedRefusals, p, tcp, subject, over) // a healthy member has answered by then
		}
	}
	if p.Wait > 0 { // the first pings may have fallen into an outage that ends meanwhile
		e.pingPatiently(p.Wait, p.Subject, subject, over)
	}
	timeout := e.timeout(p.Subject.Name)
	retry := make(chan struct{}) // closed when the controls have not answered in time
	controls := make(chan bool, len(p.Controls))
	for _, target := range p.Controls {
		if target.Name == e.cfg.Name {
			e.controlSelf(timeout, controls, over)
		} else if !p.AnyControl {
			e.control(target, retry, controls, over)
		}
	}
	alone := len(p.Controls) == 1 && p.Controls[0].Name == e.cfg.Name
	if p.AnyControl && !alone {
		e.anyControl(p.Controls, retry, controls, over)
	}
	outcome := membership.Probed{Subject: p.Subject.Name, Incarnation: p.Incarnation, Last: p.Last, ControlsAsked: len(p.Controls)}
	if p.AnyControl {
		outcome.ControlsAsked = 1
	}
	due := timeout + p.Wait
	end := time.NewTimer(due)
	defer end.Stop()
	early := time.NewTimer(e.cfg.ProbeTimeout / 10 * earlyReport)
	defer early.Stop()
	heed := time.NewTimer(e.cfg.ProbeTimeout / heedRefusals)
	defer heed.Stop()
	extend := func(by time.Duration) {
		due = max(timeout+p.Wait, time.Since(began)+by)
		end.Reset(due - time.Since(began))
	}
	// The subject gets every chance that the controls get, or the end of an outage would look like its failure.
	pingAgain := sync.OnceFunc(func() {
		close(retry)
		e.pingTCP(0, p.Subject, subject, over)
		e.pingPatiently(0, p.Subject, subject, over)
		e.pingPatiently(e.cfg.ProbeTimeout/heedRefusals, p.Subject, subject, over)
	})
	for waiting := true; waiting && !outcome.Answered; {
		select {
		case outcome.Answered = <-subject:
		case <-controls:
			wasDeaf := outcome.Deaf()
			outcome.ControlsAnswered = min(outcome.ControlsAnswered+1, outcome.ControlsAsked)
			if alone {
				extend(0)
			} else if wasDeaf && !outcome.Deaf() {
				if time.Since(began) > e.cfg.ProbeTimeout/2 { // this node's own outage may have just ended
					e.pingPatiently(0, p.Subject, subject, over)
				}
				extend(time.Since(began) / 4)
			}
		case <-heed.C:
			if outcome.Refused = e.cfg.Tap.RefusedBy(p.Subject.Addr, began); outcome.Refused {
				tellEarly(soFar(outcome))
			} else if time.Since(began) < e.cfg.ProbeTimeout/4 { // the first ping or its refusal may be lost
				heed.Reset(e.cfg.ProbeTimeout / heedRefusals)
			}
		case <-early.C:
			outcome.Refused = e.cfg.Tap.RefusedBy(p.Subject.Addr, began)
			tellEarly(soFar(outcome))
		case <-end.C:
			took := time.Since(began)
			if p.AnyControl && outcome.Deaf() && time.Since(e.cfg.Tap.LastPacket()) < e.cfg.ProbeTimeout {
				outcome.ControlsAnswered = 1 // this node or its controls are slow, but it is not cut off
				e.pingPatiently(0, p.Subject, subject, over)
				extend(e.cfg.ProbeTimeout)
				continue
			}
			if outcome.Deaf() && took >= e.cfg.ProbeInterval {
				e.cfg.Contact.Doubt()
			}
			if outcome.Deaf() && !alone && !outcome.Refused {
				pingAgain()
			}
			paused := took > due+e.cfg.ProbeTimeout // this process was paused; acks may be waiting in its socket
			if waiting = paused || outcome.Deaf() && !outcome.Refused && took < e.longestLook(); waiting {
				extend(e.cfg.ProbeTimeout)
			}
		case <-ctx.Done():
			return outcome, false
		}
	}
	if !outcome.Answered && tcp.connected.Load() {
		<-tcp.reported // evidence of a stall must reach the core before the silence does
	}
	outcome.Refused = outcome.Refused || e.cfg.Tap.RefusedBy(p.Subject.Addr, began)
	select {
	case outcome.Answered = <-subject: // the ack arrived while this process was paused, together with the timeout
	default:
	}
	return outcome, true
}

// longestLook is how long a probe waits for its controls and for a handshake.
func (e *Prober) longestLook() time.Duration { return 3 * e.cfg.ProbeInterval }

// timeout is how long to wait for the member's answer: probe.timeout, or longer if its round trips are.
func (e *Prober) timeout(name string) time.Duration {
	rtt, _ := e.cfg.PeerTable.RTT(name)
	return max(e.cfg.ProbeTimeout, min(rtt*3/2, e.cfg.ProbeInterval))
}

// control pings a control. Unless it has answered by retry, it is pinged again, also by TCP.
func (e *Prober) control(t membership.Target, retry <-chan struct{}, answered chan<- bool, over <-chan struct{}) {
	answers := make(chan bool, 3)
	e.pingPatiently(0, t, answers, over)
	e.node.Go(func(context.Context) {
		for {
			select {
			case <-answers:
				answered <- true
				return
			case <-retry:
				retry = nil
				e.pingPatiently(0, t, answers, over)
				e.pingTCP(0, t, answers, over)
			case <-over:
				return
			}
		}
	})
}

// anyControl rules out this node's own outage with as few packets as possible. A packet that arrives anyway will do,
// and otherwise the controls are pinged one after the other until one answers.
func (e *Prober) anyControl(controls []membership.Target, retry <-chan struct{}, answered chan<- bool, over <-chan struct{}) {
	began := time.Now()
	e.node.Go(func(ctx context.Context) {
		for _, t := range controls {
			if !wait.Unless(ctx, over, e.cfg.ProbeTimeout/heedRefusals) {
				return
			}
			if e.cfg.Tap.LastPacket().After(began) {
				answered <- true
				return
			}
			e.control(t, retry, answered, over)
		}
	})
}

// controlSelf is the control probe of a node that has no other member left. It sends two packets to its own socket, a
// timeout apart. The first shows that the pings have been sent, the second that any answer has been read.
func (e *Prober) controlSelf(timeout time.Duration, answered chan<- bool, over <-chan struct{}) {
	e.node.Go(func(ctx context.Context) {
		first, echoes := e.cfg.Tap.Pings.BeginQuestions(2)
		defer e.cfg.Tap.Pings.EndQuestions(first, 2)
		echo := func(seqNo uint32) bool {
			e.node.Send(e.cfg.Loopback(), wire.EncodeAck(wire.OwnPings|seqNo))
			select {
			case <-echoes:
				return true
			case <-over:
				return false
			}
		}
		if echo(first) && wait.Unless(ctx, over, timeout) && echo(first+1) {
			answered <- true
		}
	})
}

// Check reports whether the subject answers either of two pings within a fraction of the probe timeout.
func (e *Prober) Check(ctx context.Context, c membership.Check) {
	answered, over, began := make(chan bool, 2), make(chan struct{}), time.Now()
	defer close(over)
	step := e.cfg.ProbeTimeout / heedRefusals
	e.pingBare(0, c.Subject, answered, over)
	rtt, _ := e.cfg.PeerTable.RTT(c.Subject.Name)
	outcome := membership.Checked{Subject: c.Subject.Name, Incarnation: c.Incarnation}
	for i, timeout := range []time.Duration{step, step, min(max((earlyReport-2)*step, rtt*3/2), e.cfg.ProbeInterval)} {
		if i == 1 {
			e.pingBare(0, c.Subject, answered, over)
		}
		select {
		case outcome.Answered = <-answered:
		case <-time.After(timeout):
		case <-ctx.Done():
			return
		}
		if outcome.Answered || e.cfg.Tap.RefusedBy(c.Subject.Addr, began) {
			break
		}
	}
	e.node.Tell(outcome)
}

// pingBare is pingPatiently with a packet that carries no gossip, and half the size.
func (e *Prober) pingBare(delay time.Duration, t membership.Target, answered chan<- bool, over <-chan struct{}) {
	e.node.Go(func(ctx context.Context) {
		if !wait.Unless(ctx, over, delay) {
			return
		}
		first, answers := e.cfg.Tap.Pings.BeginQuestions(1)
		defer e.cfg.Tap.Pings.EndQuestions(first, 1)
		e.node.Send(t.Addr, wire.EncodePingTo(wire.OwnPings|first, t.Name, e.cfg.Name))
		select {
		case <-answers:
			answered <- true
		case <-over:
		case <-ctx.Done():
		}
	})
}

func soFar(outcome membership.Probed) membership.Probed {
	outcome.Early = true
	return outcome
}

// ping has memberlist ping a member, and sends the result to answered, which must have room.
func (e *Prober) ping(t membership.Target, answered chan<- bool) {
	e.node.GoProbe(func(context.Context) { answered <- e.node.MemberlistPing(t) == nil })
}

// pingPatiently is like ping after a delay, but accepts an ack until over is closed. memberlist itself waits only for
// probe.timeout.
func (e *Prober) pingPatiently(delay time.Duration, t membership.Target, answered chan<- bool, over <-chan struct{}) {
	e.node.GoProbe(func(ctx context.Context) {
		if !wait.Unless(ctx, over, delay) {
			return
		}
		w := e.cfg.Tap.Pings.Watch(t.Name, 1, e.cfg.ProbeTimeout)
		defer e.cfg.Tap.Pings.Forget(w)
		if e.node.MemberlistPing(t) == nil {
			answered <- true
			return
		}
		select {
		case <-w.Enough:
			answered <- true
		case <-over:
		case <-ctx.Done():
		}
	})
}
