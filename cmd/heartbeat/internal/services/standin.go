package services

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"heartbeat/cmd/heartbeat/internal/services/check"
	"heartbeat/cmd/heartbeat/internal/services/health"
)

// A host that starts without its data link advertises another address, such as one for management. An instance may not
// listen there, which its checks on loopback do not show. If it does, the host may have been renumbered on purpose.

const standInLabel = "stand-in"

// addStandInCheck makes an instance at the node's address prove that it listens there.
func (s *Services) addStandInCheck(svc *service, running []*watched) {
	posted := svc.service()
	ownAddress := posted.Addr.IsValid() || posted.Host != ""
	if s.opts.StandIn == nil || ownAddress {
		return
	}
	if posted.Port == 0 || posted.Protocol == "udp" {
		return
	}
	c := check.Check{StandIn: true, TCP: fmt.Sprint(":", posted.Port), Every: confirmEvery, Timeout: time.Second}
	if i := slices.IndexFunc(running, func(w *watched) bool { return w.StandIn && w.TCP == c.TCP }); i >= 0 {
		svc.checks = append(svc.checks, running[i])
		return
	}
	if s.opts.StandIn().IsValid() {
		svc.before = standing{} // that was at another address
	}
	svc.checks = append(svc.checks, &watched{Check: c, label: standInLabel, state: health.New(standInLabel, 1, 1)})
}

func (s *Services) checkStandIn(ctx context.Context, c check.Check) health.Outcome {
	addr := s.opts.StandIn()
	if !addr.IsValid() {
		return health.Outcome{Text: "the host has its own address"}
	}
	c.TCP = net.JoinHostPort(addr.String(), c.TCP[1:])
	found := c.Look(ctx)
	found.Text = fmt.Sprintf("%s at %s; the host lacks its own address", found.Text, c.TCP)
	return found
}
