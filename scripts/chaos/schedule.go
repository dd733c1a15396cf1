//go:build linux

package main

import (
	"math/rand/v2"
	"slices"
	"time"
)

// round is one or two overlapping faults.
type round struct {
	faults []fault
	gap    time.Duration // after each injection
	hold   time.Duration // until healing
	seed   uint64        // for the faults' own choices, so that the cluster's state cannot shift the schedule
}

// schedule deals faults from a shuffled deck, so every kind occurs once before any occurs twice.
type schedule struct {
	rand      *rand.Rand
	all, deck []fault
}

func newSchedule(seed uint64, faults []fault) *schedule {
	return &schedule{rand: rand.New(rand.NewPCG(seed, 0)), all: faults}
}

func (s *schedule) next() round {
	if len(s.deck) == 0 {
		s.deck = shuffled(s.rand, s.all)
	}
	n := min(oneOf(s.rand, 1, 2, 2), len(s.deck))
	r := round{
		faults: s.deck[:n],
		gap:    between(s.rand, 0, time.Second),
		hold:   time.Second + between(s.rand, *lease/5, *lease*5/2),
		seed:   s.rand.Uint64(),
	}
	if s.rand.IntN(30) == 0 { // long enough for memberlist to give up on the other side of a partition
		r.hold += 90 * time.Second
	}
	s.deck = s.deck[n:]
	return r
}

func oneOf[T any](r *rand.Rand, items ...T) T { return items[r.IntN(len(items))] }

func between(r *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(r.Float64()*float64(high-low))
}

func shuffled[T any](r *rand.Rand, items []T) []T {
	items = slices.Clone(items)
	r.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items
}
