package sessions

import (
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/sessions/session"
)

// An owner that is down gets time for a restart if its host answers. Silence speaks only for one link, so a replica
// that gets no answer asks other members to try, until one succeeds or the grace ends. Gossip of the owner's
// return can miss a replica too, so it also asks just before a release, and waits again if the owner is alive there.

const (
	hostWitnesses = 3 // members asked per round
	askHostsEvery = 500 * time.Millisecond
	// witnessTime is the least time that they get, for a grace of 0.
	witnessTime = 300 * time.Millisecond
	// A release waits for the first test of a host. The second is for a slow path, and counts until the grace ends.
	hostTimeout, slowHostTimeout = time.Second, 5 * time.Second
	// maxHosts names fit into a message.
	maxHosts = 256
)

type hostChecks struct {
	askAt  time.Time
	askers map[string][]string // by host, the members that wait for its test
}

// checkHost tests the host of an owner that is down.
func (k *Manager) checkHost(ctx context.Context, name string) {
	if k.node.MachineAnswers(name, hostTimeout) {
		return
	}
	k.mu.Lock()
	k.copies.HostSilent(name)
	k.hosts.askAt = time.Time{}
	k.unlock()
	if !wait.For(ctx, witnessTime) {
		return
	}
	k.mu.Lock()
	k.copies.Dead(name)
	k.unlock()
	if k.node.MachineAnswers(name, slowHostTimeout) {
		k.mu.Lock()
		k.copies.HostUp(name)
		k.unlock()
	}
}

// askAboutHosts sends the requests that are due, and returns the time of the next ones, or zero.
func (k *Manager) askAboutHosts(now time.Time) time.Time {
	owners := k.copies.InDoubt(now)
	if len(owners) == 0 {
		return time.Time{}
	}
	if !now.Before(k.hosts.askAt) {
		k.hosts.askAt = now.Add(askHostsEvery)
		others := slices.DeleteFunc(slices.Clone(k.view.Up), func(name string) bool { return name == k.self })
		for _, witness := range random.Some(others, hostWitnesses) {
			k.send(witness, session.Letter{TryHosts: random.Some(owners, maxHosts)})
		}
	}
	return k.hosts.askAt
}

// readAboutHosts handles those requests and their answers.
func (k *Manager) readAboutHosts(now time.Time, from string, l *session.Letter) {
	var alive []string
	for _, name := range l.TryHosts[:min(len(l.TryHosts), maxHosts)] {
		k.tryHost(from, name)
		if k.view.isUp(name) && !k.view.Accused[name] {
			alive = append(alive, name)
		}
	}
	if len(alive) > 0 {
		k.send(from, session.Letter{Alive: alive})
	}
	k.copies.HostUp(l.HostUp)
	for _, name := range l.Alive {
		k.copies.AliveElsewhere(now, name)
	}
}

// tryHost tests a member's host for another member, and reports only success. Concurrent requests share one test.
func (k *Manager) tryHost(asker, name string) {
	if !k.view.isUp(asker) {
		return
	}
	if _, down := k.view.Down[name]; !down && !k.view.isUp(name) {
		// A node that joins while a member is suspect lacks its address, yet may be the only one with a path to it.
		k.send(asker, session.Letter{HostUp: name})
		return
	}
	waiting := k.hosts.askers[name]
	if !slices.Contains(waiting, asker) {
		k.hosts.askers[name] = append(waiting, asker)
	}
	if len(waiting) > 0 {
		return
	}
	k.node.Go(func(context.Context) {
		answers := k.node.MachineAnswers(name, hostTimeout)
		k.mu.Lock()
		defer k.unlock()
		if answers {
			for _, asker := range k.hosts.askers[name] {
				k.send(asker, session.Letter{HostUp: name})
			}
		}
		delete(k.hosts.askers, name)
	})
}
