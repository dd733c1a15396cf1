// Package majority asks members to confirm that this node's side may act, and to save its proposals to remove failed
// members. The rules are in membership (majority.go, majority_removal.go); this package only carries the messages.
//
// Invariants:
//   - A member's answer counts only after the core has got the removals and admissions that the member knows of.
//   - A member answers a proposal only after it has saved it.
package majority

import (
	"context"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/query"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/swim"
	"heartbeat/membership"
)

const (
	topic = 17
	// maxAnswering bounds the requests of each kind in progress. The requester repeats a dropped one.
	maxAnswering = 256
)

// message is a request or its response.
type message struct {
	ID       uint64 `codec:"i"`
	Response bool   `codec:"a,omitempty"`
	// Removals are those to save in a request. A response has all of the member's, and its view, if a sum differs.
	Removals string   `codec:"r,omitempty"`
	View     []uint32 `codec:"v,omitempty"`

	RemovalSum uint32 `codec:"s,omitempty"` // of the requester's removals
	ViewSum    uint32 `codec:"w,omitempty"` // of its view, if it has been out of touch
	Overdue    bool   `codec:"o,omitempty"` // see query.Round
	Save       bool   `codec:"p,omitempty"` // the request is a proposal
	Unsaved    bool   `codec:"u,omitempty"` // the member could not save the removals
}

// SaveFunc returns nil once the core's present removals would survive a crash. With rewrite, it writes them even if
// they are saved already, which tests the disk.
type SaveFunc func(ctx context.Context, rewrite bool) error

// Poller is one node's part. It is safe for concurrent use.
type Poller struct {
	host          component.Host
	detector      *swim.Detector
	probeInterval time.Duration
	save          SaveFunc
	lastTest      atomic.Uint64 // the ID of the latest request to test the disk, whose repetitions share its write

	queries query.Client[message]
	// These have a value for each request in progress. Proposals may wait for a hung disk, and must not crowd out
	// others.
	answering, saving chan struct{}
}

// New returns the Poller of a node.
func New(h component.Host, d *swim.Detector, probeInterval time.Duration, save SaveFunc) *Poller {
	return &Poller{
		host: h, detector: d, probeInterval: probeInterval, save: save,
		queries:   query.Client[message]{Host: h},
		answering: make(chan struct{}, maxAnswering), saving: make(chan struct{}, maxAnswering),
	}
}

// Component has no name, because it adds nothing to the HTTP API.
func (p *Poller) Component() component.Component {
	return component.Component{Topic: topic, OnMessage: p.receive}
}

// Propose carries out a proposal of the core. It does not block.
func (p *Poller) Propose(proposal membership.Proposal) {
	const saveProbes = 3 // probe intervals; a member whose disk is slower than that does not count
	p.host.Go(func(ctx context.Context) {
		if p.save(ctx, len(proposal.Removals) == 0) != nil { // the next member takes its turn
			return
		}
		alive := p.aliveOthers()
		request := message{Save: true, Removals: string(membership.EncodeRemovals(proposal.Removals))}
		saved := p.ask(ctx, alive, request, saveProbes*p.requestTimeout(alive))
		p.detector.Tell(membership.ProposalSaved{Removals: proposal.Removals, By: saved})
	})
}

// ask returns the members that have answered, and have saved if the request asks for that.
func (p *Poller) ask(ctx context.Context, members []membership.Member, request message, timeout time.Duration,
) (answered []string) {
	p.detector.Read(func(c *membership.Core) {
		request.RemovalSum = removalSum(c.Removals())
		if c.OutOfTouch() {
			request.ViewSum = viewSum(c.Stable())
		}
	})
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}
	responses := p.queries.Run(ctx, query.Query[message]{
		Timeout: timeout,
		Pending: func(responses map[string]message) ([]string, bool) {
			names = slices.DeleteFunc(names, func(name string) bool { return responses[name].Response })
			return names, len(names) == 0
		},
		Send: func(round query.Round, member string) {
			request.ID, request.Overdue = round.ID, round.Overdue
			p.host.Send(member, topic, pack.Encode(request))
		},
	})
	for _, m := range members {
		if r := responses[m.Name]; r.Removals != "" || r.View != nil {
			removals := membership.DecodeRemovals([]byte(r.Removals))
			p.detector.Tell(membership.Inherited{Stable: r.View, Removals: removals, Routine: true})
		}
	}
	p.detector.Read(func(c *membership.Core) {
		for _, m := range members {
			if r := responses[m.Name]; r.Response && !r.Unsaved && !c.Lacks(r.View) {
				answered = append(answered, m.Name)
			}
		}
	})
	return answered
}

func (p *Poller) receive(from string, body []byte) {
	var m message
	if pack.Decode(body, &m) != nil {
		return
	}
	if m.Response {
		p.queries.Deliver(m.ID, from, m, len(body))
		return
	}
	inProgress := p.answering
	if m.Save {
		inProgress = p.saving
	}
	select {
	case inProgress <- struct{}{}:
		p.host.Go(func(ctx context.Context) { // if it cannot start, no later one can
			defer func() { <-inProgress }()
			p.answer(ctx, from, m)
		})
	default:
	}
}

func (p *Poller) answer(ctx context.Context, to string, request message) {
	response := message{ID: request.ID, Response: true}
	if request.Save {
		p.detector.Tell(membership.Removals{List: membership.DecodeRemovals([]byte(request.Removals))})
		earlierTest := request.ID
		if request.Removals == "" {
			earlierTest = p.lastTest.Swap(request.ID)
		}
		response.Unsaved = p.save(ctx, earlierTest != request.ID) != nil
	}
	p.detector.Read(func(c *membership.Core) {
		viewDiffers := request.ViewSum != 0 && request.ViewSum != viewSum(c.Stable())
		if viewDiffers || request.RemovalSum != removalSum(c.Removals()) {
			own := c.Share()
			response.View, response.Removals = own.Stable, string(membership.EncodeRemovals(own.Removals))
		}
	})
	if request.Overdue {
		p.host.Overdue(to)
	}
	p.host.Send(to, topic, pack.Encode(response))
}

func removalSum(list []membership.Removal) uint32 {
	return crc32.ChecksumIEEE(membership.EncodeRemovals(list))
}

// viewSum is never 0, and does not depend on the order.
func viewSum(view []uint32) (sum uint32) {
	for _, hash := range view {
		sum += hash
	}
	return sum | 1
}
