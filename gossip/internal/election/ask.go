package election

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/election/lead"
)

// question is a List request that waits for the voters' responses.
type question struct {
	number  uint64
	told    map[string]lead.Standing
	answers []lead.Answer // from the Raft leader, or else from the first voter that responded
	rank    int           // of the answers' source: 1 for a voter, 2 for the Raft leader
	saving  []string      // voters whose responses wait for their disks
	until   time.Duration
	more    chan struct{} // capacity 1
}

func (q *question) hear(from string, l *lead.Letter) {
	if l.Reply != q.number {
		return
	}
	if l.Standing == nil {
		if !slices.Contains(q.saving, from) {
			q.saving = append(q.saving, from)
		}
		return
	}
	q.told[from] = *l.Standing
	rank := 1
	if l.Standing.Leads {
		rank = 2
	}
	if l.Standing.ID != 0 && rank > q.rank {
		q.answers, q.rank = l.Answers, rank
	}
	wait.Signal(q.more)
}

const waitsForDisk = "it is reachable, but is waiting for its disk"

func (q *question) result(voters *lead.Voters) List {
	for _, name := range q.saving {
		if _, responded := q.told[name]; !responded {
			q.told[name] = lead.Standing{Trouble: waitsForDisk}
		}
	}
	return List{voters, q.told, q.answers, q.rank == 2}
}

// dropQuestions removes expired requests, and returns when the next one expires.
func (k *Manager) dropQuestions(now time.Duration) time.Duration {
	k.asked = slices.DeleteFunc(k.asked, func(q *question) bool { return now >= q.until })
	next := forever
	for _, q := range k.asked {
		next = min(next, q.until)
	}
	return next
}

// List is the voters' report on all leads.
type List struct {
	Voters  *lead.Voters // nil: there are none
	Told    map[string]lead.Standing
	Answers []lead.Answer
	Decided bool // the answers come from the Raft leader, not from a follower that may lag
}

// Repair says how to recover a voter that has lost its state. Adding it again takes a majority that still has theirs.
func (l List) Repair() string {
	var intact int
	var lost []string
	for _, m := range l.Voters.Members {
		switch told, responds := l.Told[m.Name]; {
		case !responds || told.Trouble != "":
		case told.ID == m.ID:
			intact++
		default:
			lost = append(lost, m.Name)
		}
	}
	command, all := votersCommand(l.Voters.Members, "", ""), len(l.Voters.Members)
	switch {
	case l.Decided || intact > all/2:
		return "run `" + command + "` to add it again"
	case intact+len(lost) == all:
		return fmt.Sprintf("no majority of the voters has its state, so bootstrap again with `%s --new --gone %s`, "+
			"which deletes job records and eligible sets", command, strings.Join(lost, " --gone "))
	}
	return "bring a majority of the voters back and run `" + command + "`, or " + withoutMajority
}

const withoutMajority = "see `heartbeat help lead voters` if a majority is lost permanently"

const listPatience = time.Second

// List asks all voters, and waits for them for up to a second.
func (k *Manager) List(ctx context.Context) List {
	k.mu.Lock()
	k.readBoards()
	voters, now := k.voters.Current, k.now()
	if voters == nil {
		k.mu.Unlock()
		return List{}
	}
	q := &question{number: k.cfg.Random() | 1, told: map[string]lead.Standing{}, until: now + 2*listPatience, more: make(chan struct{}, 1)}
	k.asked = append(k.asked, q)
	k.toVoters(lead.Letter{Ask: q.number, List: true})
	k.mu.Unlock()
	k.worker.WakeUp()
	timer := time.NewTimer(listPatience)
	defer timer.Stop()
	for {
		k.mu.Lock()
		all := len(q.told) == len(voters.Members)
		k.mu.Unlock()
		if !all {
			select {
			case <-q.more:
				continue
			case <-timer.C:
			case <-ctx.Done():
			}
		}
		k.mu.Lock()
		defer k.mu.Unlock()
		k.asked = slices.DeleteFunc(k.asked, func(other *question) bool { return other == q })
		return q.result(voters)
	}
}

// Move asks the leader to hand over, to the node named by to if that is not empty. It waits until there is a new leader
// or ctx ends.
func (k *Manager) Move(ctx context.Context, name, to string) (lead.Answer, error) {
	if ctx.Err() != nil {
		return lead.Answer{}, context.Cause(ctx)
	}
	const resting = "a node that has just handed the lead over becomes a candidate again after half a lease"
	first, known := k.find(ctx, name)
	switch {
	case !known:
		return first, fmt.Errorf("lead %.80q has no leader or candidate, or no majority of the voters responds; heartbeat leads lists them", name)
	case first.Row.Number == 0:
		return first, fmt.Errorf("lead %.80q has no leader yet; heartbeat leads lists the candidates", name)
	case to != "" && to == first.Row.Node:
		return first, nil
	case len(eligible(first)) > 0 && !slices.ContainsFunc(first.Waiting, func(node string) bool {
		return slices.Contains(eligible(first), node) && (to == "" || to == node)
	}):
		return first, fmt.Errorf("cannot move %s: the next leader must be a waiting member of the eligible set (%s)",
			name, strings.Join(eligible(first), ", "))
	case to != "" && !slices.Contains(first.Waiting, to) && len(first.Waiting) < lead.MaxListed:
		return first, fmt.Errorf("%.80s is not a candidate for lead %.80q: run heartbeat lead run there first, or resume it if it is paused; %s", to, name, resting)
	case len(first.Waiting) == 0:
		return first, fmt.Errorf("there is no other candidate for lead %.80q: run heartbeat lead run on another node first; %s", name, resting)
	}
	ticker := time.NewTicker(giveEvery)
	defer ticker.Stop()
	for {
		k.mu.Lock()
		k.reply(first.Row.Node, lead.Letter{Yield: &lead.Yield{Lead: name, To: to}})
		k.mu.Unlock()
		k.worker.WakeUp()
		if now, ok := k.find(ctx, name); ok && now.Row.Number != 0 && now.Row.Number != first.Row.Number {
			if to != "" && now.Row.Node != to {
				return now, fmt.Errorf("%s acquired %s instead of %.80s, which did not campaign in time", now.Row.Node, name, to)
			}
			return now, nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return first, fmt.Errorf("%s still holds lead %.80q: %w", first.Row.Node, name, context.Cause(ctx))
		}
	}
}

func (k *Manager) find(ctx context.Context, name string) (lead.Answer, bool) {
	list := k.List(ctx)
	i := slices.IndexFunc(list.Answers, func(a lead.Answer) bool { return a.Lead == name })
	if i < 0 || !list.Decided {
		return lead.Answer{}, false
	}
	return list.Answers[i], true
}

// arranging is a call of Arrange.
type arranging struct {
	*lead.Arrangement
	done chan struct{} // closed when it ends
}

func (k *Manager) tickArranges(now time.Duration) time.Duration {
	next := forever
	k.arranges = slices.DeleteFunc(k.arranges, func(a *arranging) bool {
		k.out = append(k.out, a.Tick(now, time.Now())...)
		done, _ := a.Done()
		if founded := a.Founded(); founded != nil { // the caller must not be shown the old voters
			k.choose(func() { k.voters.Follow(founded) })
		}
		if done {
			close(a.done)
		}
		return done
	})
	if len(k.arranges) > 0 {
		next = now + 100*time.Millisecond
	}
	return next
}

// Arrange bootstraps or reconfigures the voters, and waits until that is done or ctx ends.
func (k *Manager) Arrange(ctx context.Context, wish lead.Reconfiguration) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if wish.New && wish.Lease == 0 {
		wish.Lease = lead.DefaultLease
	}
	if err := wish.Check(); err != nil {
		return err
	}
	var unseen []string
	if k.cfg.Unseen != nil {
		unseen = k.cfg.Unseen()
	}
	a := &arranging{done: make(chan struct{})}
	k.mu.Lock()
	k.readBoards()
	a.Arrangement = lead.Arrange(k.now(), wish, k.node.Up(), k.voters.Current, k.cfg.Random())
	a.Unseen = unseen
	k.arranges = append(k.arranges, a)
	k.mu.Unlock()
	k.worker.WakeUp()
	select {
	case <-a.done:
		_, err := a.Done()
		return err
	case <-ctx.Done():
		return fmt.Errorf("the voters are not ready yet; heartbeat leads shows their progress: %w", context.Cause(ctx))
	}
}
