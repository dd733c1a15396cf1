//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"

	"heartbeat/membership"
)

// operated is the workload of a plan that an operator runs. Such a plan has no other, and begins without a cluster.
const operated = "operator"

// review is the step of such a plan that ends an episode: the judge checks the clusters, and the operator repairs them.
const review = "review"

// operator performs the actions of a plan, one at a time, while its faults strike.
type operator struct {
	*world
	owners   map[any]*host  // of the processes, by their handles
	clusters int            // founded so far
	serial   int            // for new names
	routine  bool           // the episode has had no fault, and only routine actions
	repaired map[*host]bool // in this round of advice, which ends one fault of a host
	held     map[*host]bool // by the action in progress
	// together is since when two agents have been members of one cluster, with one key and a perfect link.
	together map[[2]*process]float64
}

// intent is what the operator expects of a host.
type intent struct {
	cluster int  // that it belongs to; 0 is none
	left    bool // it has run `heartbeat leave`, and has kept its disk
	// undeclared says that it has founded a cluster with that disk, and has invited no host yet.
	undeclared bool
	drained    bool // acknowledged
	tag        string
	// discarded says that the operator has taken the state with the drain and the tag from the agent.
	discarded bool
	names     []string // that its agent has had
	// met has the hosts that its agent has listed as alive, by the data directory below root.
	met      map[string]map[*host]bool
	backup   *backup
	firewall []*fault // see the action block
}

// knows returns the hosts of which the agent's present state can know.
func (h *host) knows() map[*host]bool {
	dir := strings.TrimPrefix(h.resolved.DataDir, h.root())
	if h.met[dir] == nil {
		h.met[dir] = map[*host]bool{}
	}
	return h.met[dir]
}

func (h *host) forget(other *host) {
	for _, hosts := range h.met {
		delete(hosts, other)
	}
	if h.backup != nil {
		delete(h.backup.knows, other)
	}
}

func (w *world) operate() {
	w.build()
	o := &operator{world: w, owners: map[any]*host{}, held: map[*host]bool{}, together: map[[2]*process]float64{}}
	w.operator, w.workloads, w.onLog = o, []workload{o}, noteWarning
	o.simulateMachines()
	must(0, os.WriteFile("services/web.yaml", []byte("name: web\nport: 80\nmin_healthy: 1\n"), 0o600))
	for _, h := range w.hosts {
		h.installation = &installation{}
	}
	go func() {
		for {
			sleep(1)
			o.observe()
		}
	}()
	for steps := w.Faults; len(steps) > 0; {
		end := slices.IndexFunc(steps, func(f fault) bool { return f.Kind == review })
		if end < 0 {
			end = len(steps)
		}
		o.runEpisode(steps[:end])
		if !o.review() || end == len(steps) {
			return
		}
		// The rest of the plan waits for as long as the review has taken.
		delay := w.now() - steps[end].At
		steps = steps[end+1:]
		for i := range steps {
			steps[i].At += delay
		}
	}
}

func (o *operator) runEpisode(steps []fault) {
	o.routine = true
	var faults sync.WaitGroup
	for _, f := range steps {
		if _, isAction := actions[f.Kind]; !isAction {
			o.routine = false
			faults.Go(func() { o.inject(&f) })
		}
	}
	for _, f := range steps {
		if a, isAction := actions[f.Kind]; isAction {
			sleep(f.At - o.now())
			o.perform(a, f)
		}
	}
	faults.Wait()
}

// perform skips an action that does not fit the hosts' state, as after shrinking, or while a fault controls its host.
func (o *operator) perform(a action, f fault) {
	h := o.hosts[f.Hosts[0]]
	if h.busy || !a.fits(h) {
		return
	}
	o.logf("== action %+v", f)
	o.hold(h)
	applied := a.do(o, h, f)
	o.release(h)
	if applied {
		o.result.Actions++
		o.routine = o.routine && a.routine
	}
}

// hold keeps faults away from a host's process, so that only one of the two starts its agent.
func (o *operator) hold(h *host) {
	h.busy = true
	o.held[h] = true
}

// release does nothing the second time, when a fault may control the host.
func (o *operator) release(h *host) {
	if o.held[h] {
		h.busy = false
		delete(o.held, h)
	}
}

// members returns the hosts that belong to a cluster.
func (o *operator) members(cluster int) []*host {
	return slices.DeleteFunc(o.present(), func(h *host) bool { return h.cluster != cluster })
}

// serving returns those of them whose agents answer.
func (o *operator) serving(cluster int) []*host {
	return slices.DeleteFunc(o.members(cluster), func(h *host) bool { return h.running() == nil })
}

func (p *process) view() (view *membership.View) {
	p.do(func() { view = p.node.View() })
	return view
}

// key returns the ID of the agent's primary key.
func (p *process) key() string { return p.node.Keyring().List()[0].ID }

// lists reports whether the agent has the host as an alive member, under its present name and address.
func (p *process) lists(h *host) bool {
	m, known := p.member(h)
	return known && m.State == membership.Alive && m.Addr == h.addr(gossipPort)
}

func (*operator) attach(context.Context, *process) {}
func (*operator) recovered(expectation)            {}

func (o *operator) observe() {
	agents := o.running()
	for _, p := range agents {
		for _, peer := range agents {
			pair := [2]*process{p, peer}
			connected := p.host.linked(peer.host) && p.key() == peer.key()
			if connected && p.lists(peer.host) {
				if p != peer {
					p.host.knows()[peer.host] = true
				}
				if _, known := o.together[pair]; !known {
					o.together[pair] = o.now()
				}
			}
			if !connected {
				delete(o.together, pair)
			}
		}
		o.checkHookRuns(p)
	}
	for pair := range o.together {
		if pair[0].host.running() != pair[0] || pair[1].host.running() != pair[1] {
			delete(o.together, pair)
		}
	}
}
