//go:build linux && (amd64 || arm64)

package agentsim

import (
	"os"
	"slices"
	"sync"
	"time"

	"heartbeat/cmd/heartbeat/internal/agent"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine/virtual/fabric"
)

var perfectLink = fabric.Link{Delay: time.Millisecond, Jitter: time.Millisecond / 2}

func (w *world) link(from, to int, proto fabric.Proto) fabric.Link {
	l := w.faultyLink(from, to, proto)
	if w.option(wan) && from != to {
		l.Delay += 30 * time.Millisecond
	}
	return l
}

func (w *world) faultyLink(from, to int, proto fabric.Proto) fabric.Link {
	l := perfectLink
	l.Cut = w.hosts[from].asleep || w.hosts[to].asleep
	for _, f := range w.active {
		sender, receiver := slices.Contains(f.Hosts, from), slices.Contains(f.Hosts, to)
		outward := sender && slices.Contains(f.Peers, to)
		between := outward || receiver && slices.Contains(f.Peers, from)
		switch {
		case f.Kind == "split" || f.Kind == "isolate":
			l.Cut = l.Cut || sender != receiver
		case f.Kind == "cut" && between, f.Kind == "oneway" && outward:
			l.Cut = true
		case f.Kind == "reject" && between:
			l.Cut, l.Reject = true, true
		case f.Kind == "loss" && (sender || receiver):
			l.Loss = max(l.Loss, f.Amount)
		case f.Kind == "delay" && receiver:
			l.Delay, l.Jitter, l.Duplicate = seconds(f.Amount), seconds(f.Amount/2), .05
		case f.Kind == "noudp" && proto == fabric.UDP, f.Kind == "notcp" && proto == fabric.TCP:
			l.Cut = l.Cut || sender != receiver
		case f.Kind == "narrow" && sender != receiver:
			l.MaxPayload = 1200
		}
	}
	return l
}

// calm is the time after which the agents have recovered from a fault.
const calm = 30

// inject waits for the fault's time, and returns when it has ended.
func (w *world) inject(f *fault) {
	sleep(f.At - w.now())
	w.logf("== fault %+v", *f)
	w.lone = nil
	if w.inProgress == 0 && w.now()-w.lastFault > calm*w.slowness() {
		w.lone = f
	}
	w.inProgress++
	applied := false
	switch {
	case slices.Contains(networkFaults, f.Kind):
		w.active, applied = append(w.active, f), true
		w.rewire()
		sleep(f.For)
		w.active = slices.DeleteFunc(w.active, func(other *fault) bool { return other == f })
		w.rewire()
	case f.Kind == "voters":
		applied = w.reconfigure(f.Hosts)
	default:
		var hosts sync.WaitGroup
		for _, i := range f.Hosts {
			hosts.Go(func() {
				if w.hosts[i].inject(f) {
					applied = true
				}
			})
		}
		hosts.Wait()
	}
	w.inProgress--
	w.lastFault = w.now()
	lasts := slices.ContainsFunc(f.Hosts, func(i int) bool { return w.hosts[i].absent })
	if !lasts || slices.Contains(networkFaults, f.Kind) {
		w.lone = nil
	}
	w.workloads[0].observe() // the members: the next fault may begin before the monitor sees that this one has ended
	if applied {
		w.result.Faults++
	}
	w.logf("== end of %s %v; applied: %t", f.Kind, f.Hosts, applied)
}

func (h *host) inject(f *fault) (applied bool) {
	switch f.Kind {
	case "full":
		h.fullDisk++
		sleep(f.For)
		h.fullDisk--
	case "slowdisk":
		h.slowDisk = f.Amount
		sleep(f.For)
		h.slowDisk = 0
	case "slow":
		h.setCPU(f.Amount, h.cpuShare)
		sleep(f.For)
		h.setCPU(0, h.cpuShare)
	case "cpu":
		h.setCPU(h.slowCPU, f.Amount/100)
		sleep(f.For)
		h.setCPU(h.slowCPU, 0)
	case "rotate":
		if h.running() == nil || slices.ContainsFunc(h.w.present(), h.agent.hasForgotten) {
			return false
		}
		_ = h.agent.rotateKey(httpapi.RotateRequest{}) // other faults may prevent it
	case "join":
		must(0, os.WriteFile(h.keyring(), must(os.ReadFile(h.w.present()[0].keyring())), 0o600))
		h.absent = false
		h.boot()
	default:
		if h.busy || h.agent == nil {
			return false
		}
		h.busy = true
		h.interrupt(f)
		h.busy = false
	}
	return true
}

func (f fault) leaves() bool {
	return slices.Contains([]string{"restart", "upgrade", "reboot", "retire"}, f.Kind)
}

// interrupt applies a fault that stops the agent.
func (h *host) interrupt(f *fault) {
	if f.losesPower() {
		h.loseUnsynced()
	}
	switch p := h.agent; f.Kind {
	case "pause", "sleep":
		h.pause(f.For, f.Kind == "sleep")
		sleep(f.For)
		h.asleep = false
		h.w.rewire()
		p.endpoint.Thaw()
		return
	case "kill":
		h.kill()
	case "pause-kill": // after half of the time
		h.pause(f.For, false)
		sleep(f.For / 2)
		h.kill()
	case "bare-boot": // the host returns after half of the time, and its agent only at the end
		h.powerOff()
		h.w.rewire()
		sleep(f.For / 2)
		h.powerOn()
		must(h.w.net.Listen(h.index, h.addr(gossipPort))).Kill() // the port now refuses packets
	case "restart":
		h.terminate(nil)
	case "upgrade":
		h.terminate(agent.ErrRestart)
	case "reboot", "retire":
		h.terminate(nil)
		h.powerOff()
	case "power", "wipe", "lose":
		h.powerOff()
	case "move":
		h.powerOff()
		h.moves++
	default:
		panic("the plan has an unknown fault: " + f.Kind)
	}
	h.absent = f.Kind == "lose" || f.Kind == "retire"
	h.w.rewire()
	if h.absent || f.Kind == "wipe" {
		must(0, os.RemoveAll(h.name))
		h.wipes++
		h.w.regrouped = true
	}
	if h.absent {
		go h.noteAwaited(f)
		return
	}
	if f.hasTwoStages() {
		sleep(f.For / 2)
	} else {
		sleep(f.For)
	}
	h.boot()
}

// hasTwoStages reports whether the fault changes halfway, so that the evidence of a verdict becomes outdated.
func (f fault) hasTwoStages() bool { return f.Kind == "pause-kill" || f.Kind == "bare-boot" }

func (h *host) pause(length float64, wholeHost bool) {
	p := h.agent
	p.resume, p.pausedAt = time.Now().Add(seconds(length)).UnixNano(), h.w.now()
	h.asleep = wholeHost
	p.endpoint.Freeze()
	h.w.rewire()
}
