package services

import (
	"net/netip"
	"slices"
	"sync/atomic"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/gossip/wire"
)

// Name is the component's feature name.
const Name = "services"

// Component adds service discovery to a node. publish delivers changes to watchers and returns the ID of the last.
func Component(h component.Host, kind uint8, networks []netip.Prefix, publish func([]service.Change) uint64) component.Component {
	k := &Catalog{node: h, kind: kind, networks: slices.Clone(networks), publish: publish, shown: &Seen{List: new(service.List)}}
	k.worker = wait.NewWorker(h.Go, k.step, nil)
	k.sweeper.worker = wait.NewWorker(h.Go, k.sweepIfCut, nil)
	var used atomic.Bool // membership changes matter only once there is gossiped state
	return component.Component{
		Name: Name, API: k, Problems: k.problems,
		Topic: wire.AboutServices,
		OnMessage: func(from string, message []byte) {
			switch {
			case string(message) == cutNotice:
				k.verifyNotice(from)
				return
			case isReference(message):
				k.references.receive(from, message)
			default:
				k.asks.hint(message, h.Known())
			}
			k.worker.Nudge()
		},
		OnState: func() {
			used.Store(true)
			k.worker.WakeUp()
		},
		OnView: func() {
			if used.Load() {
				k.worker.WakeUp()
			}
		},
	}
}
