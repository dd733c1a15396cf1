//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"os"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/machine"
	"heartbeat/cmd/heartbeat/internal/cli"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// hook is the declared hook for failures that every host of an operator has, with its runner.
type hook struct {
	declared *cli.SimulatedHook
	stop     func()  // nil while the runner is down
	since    float64 // when it first reached its agent
	started  float64 // when its runner last did
	ran      map[string]time.Time
	// due is since when the agent has had a majority, and has listed each member as failed.
	due map[string]float64
}

// failedFor is the --failed-for of the hooks on every other host.
const failedFor = 10

func (h *host) startHook() {
	k := &h.hook
	if k.stop != nil || h.cluster == 0 {
		return
	}
	if k.declared == nil {
		k.declared = &cli.SimulatedHook{Program: h.runHookProgram}
		k.ran, k.due = map[string]time.Time{}, map[string]float64{}
	}
	args := []string{"--address", apiAddress, "--reconnect", "--kind", "failed"}
	if h.index%2 == 1 {
		args = append(args, "--failed-for", seconds(failedFor).String())
	}
	args = append(args, "--run", "--", must(os.Executable())) // SimulatedHook runs Program instead
	ctx, cancel := context.WithCancel(context.Background())
	k.stop, k.started = cancel, h.w.now()
	declared, handle := k.declared, h.newProcess(new(int64))
	go func() {
		scheduler.EnterProcess(handle)
		api := must(httpapi.NewClient(httpapi.ClientConfig{Address: apiAddress, Dialer: machine.Dialer{}}))
		defer api.Close()
		for ; ctx.Err() == nil; sleep(1) { // the runner restarts a task that has exited
			if h.running() != nil {
				h.w.logf("== the hook of %s has ended: %v", h, declared.Run(ctx, api, args, h))
			}
		}
	}()
}

func (h *host) stopHook() {
	if h.hook.stop != nil {
		h.hook.stop()
		h.hook.stop = nil
	}
}

// restartHook returns at once, so that the next actions meet a runner that is down.
func (h *host) restartHook(down float64) {
	h.stopHook()
	h.w.inProgress++
	go func() {
		sleep(down)
		h.startHook()
		h.w.inProgress--
	}()
}

// runHookProgram checks that no majority has been in touch with the member for longer than any view lags.
func (h *host) runHookProgram(ev httpapi.Event) {
	const lag = 30
	o := h.w.operator
	o.logf("== the hook of %s runs for %s", h, ev.Member.Name)
	if h.hook.ran != nil { // or else the hook has just been removed
		h.hook.ran[ev.Member.Name] = time.Now()
	}
	reached, hosts := 0, o.members(h.cluster)
	if subject := o.at(ev.Member.Addr); subject != nil && subject.name == ev.Member.Name {
		for _, peer := range hosts {
			if since, are := o.together[[2]*process{peer.agent, subject.agent}]; are && o.now()-since > lag {
				reached++
			}
		}
	}
	o.expect(hookIsRight, 2*reached <= len(hosts),
		"the hook of %s ran for %s, which %d of %d hosts have reached for %d s", h, ev.Member.Name, reached, len(hosts), lag)
}

// checkHookRuns covers the members whose agents have died since the hook was declared.
func (o *operator) checkHookRuns(p *process) {
	const limit = failedFor + 20 + 10 // the hook holds failures for 20 s after its agent has regained the majority
	k, view := &p.host.hook, p.view()
	if k.declared == nil || k.declared.State == nil {
		return
	}
	if k.since == 0 {
		k.since = o.now()
	}
	mayAct := k.stop != nil && view.Majority().MayAct() && view.Condition() == membership.Connected
	due := map[string]float64{}
	for m := range view.All() {
		dead := o.hostAt(m.Addr.String())
		if !mayAct || m.State != membership.Failed || dead == nil || dead.agent != nil {
			continue
		}
		if min(dead.lastAlive, m.Since.Sub(o.began).Seconds()) < k.since { // a later agent may never have joined
			continue
		}
		since, known := k.due[m.Name]
		if !known {
			since = o.now()
		}
		due[m.Name] = since
		resumed := time.Unix(0, p.resume).Sub(o.began).Seconds() // a hook cannot run while its host sleeps
		if o.now()-max(since, k.started, p.host.lastStart, resumed) > limit {
			_, ran := k.ran[m.Name]
			o.expect(hookRuns, ran, "the hook of %s has not run for %s, which died at %.1f",
				p.host, m.Name, dead.lastAlive)
		}
	}
	k.due = due
	for name := range k.ran {
		if m, _ := view.Member(name); m.State == membership.Alive && m.Since.After(k.ran[name]) {
			delete(k.ran, name)
		}
	}
}
