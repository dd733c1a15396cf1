//go:build linux && (amd64 || arm64)

package agentsim

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// keys encrypts the gossip, and rotates the key once more after the faults.
type keys struct {
	*world
	rotated bool
}

func (*keys) attach(context.Context, *process) {}
func (*keys) observe()                         {}

func (k *keys) recovered(expect expectation) {
	lost := slices.ContainsFunc(k.hosts, func(h *host) bool { return h.absent }) // which rightly blocks it
	if agents := k.running(); !k.rotated && !lost && len(agents) > 0 {
		err := agents[0].rotateKey(httpapi.RotateRequest{})
		if k.blamesMovedSeed(err) {
			err = agents[0].rotateKey(httpapi.RotateRequest{Force: true})
		}
		k.rotated = err == nil
		expect(keysRotate, k.rotated, "the rotation on %s failed: %v", agents[0].host, err)
	}
}

var silentSeed = regexp.MustCompile(`\((\S+): is a seed of \w+ that has never answered\)`)

// blamesMovedSeed reports whether a rotation waits only for a seed at an address that no host has any more. A new
// cluster must do so, and docs/operate/security.md advises --force.
func (k *keys) blamesMovedSeed(err error) bool {
	seed := silentSeed.FindStringSubmatch(fmt.Sprint(err))
	return seed != nil && !slices.ContainsFunc(k.hosts, func(h *host) bool { return h.addr(gossipPort).String() == seed[1] })
}

// hasForgotten reports whether the only seed has lost its state, and has begun a new cluster with this agent in which
// "no responding member knows" of the host.
func (p *process) hasForgotten(h *host) bool {
	w := p.host.w
	if seed, _ := p.member(w.hosts[0]); !w.option(oneSeed) || seed.State != membership.Alive {
		return false
	}
	return !slices.ContainsFunc(w.running(), func(peer *process) bool {
		m, _ := p.member(peer.host)
		_, known := peer.member(h)
		hasState := peer.host.index < w.Hosts && peer.host.wipes == 0
		return m.State == membership.Alive && (known || hasState)
	})
}

// keyIDs reads the keyring from the host's disk. The primary key is first.
func (h *host) keyIDs() (ids []string) {
	for _, key := range must(gossip.LoadKeyring(h.keyring())).List() {
		if key.Primary {
			ids = slices.Insert(ids, 0, key.ID)
		} else {
			ids = append(ids, key.ID)
		}
	}
	return ids
}

// rotateKey checks a successful rotation against the keyrings. A rotation that overlaps another may leave that one's
// key.
func (p *process) rotateKey(request httpapi.RotateRequest) error {
	w := p.host.w
	hosts, before := w.present(), p.host.keyIDs()
	w.rotations++
	w.rotating++
	number, alone := w.rotations, w.rotating == 1
	done, err := p.api.RotateKey(context.Background(), request)
	w.rotating--
	w.logf("== rotation: %+v, %v", done, err)
	if err != nil {
		return err
	}
	old := done.Retired
	if len(before) == 1 && !done.Resumed {
		old = append(old, before[0])
	}
	for _, h := range slices.DeleteFunc(hosts, func(h *host) bool { return h.absent }) {
		if newcomer := h.running(); newcomer != nil && h.index >= w.Hosts && newcomer.node.View().Len() == 1 {
			h.kill() // it is no member yet, so the operator must give it the new keyring
			must(0, os.WriteFile(h.keyring(), must(os.ReadFile(p.host.keyring())), 0o600))
			h.boot()
			continue
		}
		ids := h.keyIDs()
		retired := !slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(old, id) })
		if alone && w.rotations == number {
			retired = retired && slices.Equal(ids, []string{done.ID})
		}
		w.expect(keysRetired, retired, "%s has the keys %v after the rotation from %v to %s", h, ids, before, done.ID)
	}
	return nil
}
