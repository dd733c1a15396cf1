//go:build linux

package main

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip"
)

const (
	kindKeys     = "keys"     // after `keys rotate` exited 0, the keyring file of Host had the key IDs in Text
	kindRotated  = "rotated"  // follows those events, or comes at the start. Text is the key that all should have
	kindRotation = "rotation" // the last rotation, without any fault, failed
)

// keysWorkload rotates the gossip key during other faults. A rotation that cuts off a member shows as a failure of the
// other workloads. One that fails is left as it is, and the next one resumes it.
func keysWorkload() *workload {
	return &workload{
		name:  "keys",
		start: func(c *cluster) { recordKeys(c, c.hosts[0]) },
		faults: []fault{{"rotate-key", func(c *cluster, r *rand.Rand) (string, func()) {
			for _, h := range shuffled(r, c.hosts) {
				// A host with a new disk does not know whom to wait for until it has joined.
				if healthy, _ := h.condition(); healthy && h != c.victim && c.joined(h) == nil {
					rotateKey(c, h)
					return "from " + h.name, nil
				}
			}
			return "skipped: no host is healthy", nil
		}}},
		finish: func(c *cluster) {
			if c.history.read().last(kindFault, "rotate-key").Kind == "" {
				return
			}
			for _, e := range c.history.read().of(kindGone) {
				c.operate(c.hosts[0], "force-leave", "--prune", e.Host)
			}
			if !poll(probationLimit, func() bool { time.Sleep(time.Second); return rotateKey(c, c.hosts[0]) }) {
				record(event{Kind: kindRotation})
			}
		},
		invariants: checkKeys,
	}
}

func rotateKey(c *cluster, from *host) bool {
	ok := c.operate(from, "keys", "rotate")
	if ok {
		recordKeys(c, from)
	}
	return ok
}

func recordKeys(c *cluster, from *host) {
	var primary string
	for _, h := range c.hosts {
		ring, err := gossip.LoadKeyring(h.keyring())
		if err != nil {
			record(event{Kind: kindKeys, Host: h.name, Text: err.Error()})
			continue
		}
		var ids []string
		for _, key := range ring.List() {
			ids = append(ids, key.ID)
		}
		if h == from {
			primary = ids[0]
		}
		record(event{Kind: kindKeys, Host: h.name, Text: strings.Join(ids, " ")})
	}
	record(event{Kind: kindRotated, Text: primary})
}

func checkKeys(h history, f *findings) {
	var rings history
	var keys []string
	for _, e := range h {
		switch e.Kind {
		case kindKeys:
			rings = append(rings, e)
		case kindRotated:
			for _, ring := range rings {
				if ring.Text != e.Text {
					f.violation("at %.1fs a rotation to %s succeeded, but %s has: %s", h.seconds(e), e.Text, ring.Host, ring.Text)
				}
			}
			if slices.Contains(keys, e.Text) {
				f.violation("at %.1fs a rotation succeeded, but the key is still %s", h.seconds(e), e.Text)
			}
			rings, keys = nil, append(keys, e.Text)
		case kindRotation:
			f.violation("`keys rotate` keeps failing although no fault is in effect")
		}
	}
	f.note("%d rotations", max(len(keys)-1, 0))
}
