package services

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"heartbeat/gossip/internal/services/service"
)

const (
	askEvery   = time.Second // between two tries to connect to an instance
	askTimeout = time.Second
	askMisses  = 2   // tries in a row without an answer until an instance counts as gone; a refusal is an answer
	askAtOnce  = 256 // connections that are tried at the same time
	// askCrowd is how many members may each ask every second. Where there are more, each asks less often, for all of them ask the same instance.
	askCrowd = 100
)

// asks is what came of connecting to instances. Its zero value is ready.
type asks struct {
	mu     sync.Mutex                // nothing else is locked while it is held
	of     map[netip.AddrPort]*tries // guarded by mu
	turned int                       // guarded by mu; how many answers have changed
}

// tries is what came of connecting to one instance.
type tries struct {
	answer service.Answer
	missed int // in a row without any answer
}

// turns is how many answers have changed so far.
func (a *asks) turns() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.turned
}

// answer returns what came of the last tries to connect there.
func (a *asks) answer(addr netip.AddrPort) service.Answer {
	a.mu.Lock()
	defer a.mu.Unlock()
	if t := a.of[addr]; t != nil {
		return t.answer
	}
	return service.NotKnown
}

// keepOnly forgets the answers of all but those that are still to be asked.
func (a *asks) keepOnly(addrs []netip.AddrPort) {
	a.mu.Lock()
	defer a.mu.Unlock()
	known := a.of
	a.of = make(map[netip.AddrPort]*tries, len(addrs))
	for _, addr := range addrs {
		if a.of[addr] = known[addr]; a.of[addr] == nil {
			a.of[addr] = new(tries)
		}
	}
}

// heard notes what came of a try, and says whether that changes the answer.
func (a *asks) heard(addr netip.AddrPort, err error) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.of[addr]
	if t == nil || errors.Is(err, context.Canceled) || errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return false // nobody wants to know any more, or it says nothing about the instance
	}
	before := t.answer
	switch {
	case err == nil:
		t.answer, t.missed = service.Accepts, 0
	case errors.Is(err, syscall.ECONNREFUSED):
		t.answer = service.Silent
	default:
		if t.missed++; t.missed >= askMisses {
			t.answer = service.Silent
		}
	}
	if t.answer == before {
		return false
	}
	a.turned++
	return true
}

// askAll tries to connect to all of these addresses.
func (k *Keeper) askAll(ctx context.Context, addrs []netip.AddrPort) {
	defer k.asking.Store(false)
	places := make(chan struct{}, askAtOnce)
	var asking sync.WaitGroup
	for _, addr := range addrs {
		places <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		asking.Go(func() {
			if k.asks.heard(addr, k.node.Connect(ctx, addr, askTimeout)) {
				k.worker.Rouse()
			}
			<-places
		})
	}
	asking.Wait()
}
