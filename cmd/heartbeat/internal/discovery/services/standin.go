package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

// A host that starts without its data link advertises another address, such as one for management. An instance may not
// listen there, which its checks on loopback do not show. If it does, the host may have been renumbered on purpose.

const standInLabel = "stand-in"

// addStandInCheck makes an instance at the node's address prove that it listens there.
func (s *Services) addStandInCheck(svc *service, running []*watched) {
	posted := svc.service()
	ownAddress := posted.Addr.IsValid() || posted.Host != ""
	if s.opts.StandIn == nil || ownAddress || posted.Port == 0 {
		return
	}
	protocol := cmp.Or(posted.Protocol, "tcp")
	c := check.Check{StandIn: protocol, TCP: fmt.Sprint(":", posted.Port), Every: confirmEvery, Timeout: time.Second}
	if i := slices.IndexFunc(running, func(w *watched) bool { return w.StandIn == protocol && w.TCP == c.TCP }); i >= 0 {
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
	var found health.Outcome
	if c.StandIn == "udp" {
		found = checkUDPPort(c.TCP)
	} else {
		found = c.Look(ctx)
	}
	found.Text = fmt.Sprintf("%s at %s; the host lacks its own address", found.Text, c.TCP)
	return found
}

// refusalTime is how long the host may take to refuse its own datagram.
const refusalTime = 100 * time.Millisecond

// checkUDPPort sends an empty datagram to an address of this host. Binding the port instead could make a server fail
// that is just starting.
func checkUDPPort(addr string) health.Outcome {
	conn, err := net.Dial("udp", addr)
	if err != nil {
		return health.Outcome{Grade: health.Failing, Local: true, Text: err.Error()}
	}
	defer conn.Close()
	_, err = conn.Write(nil)
	if err == nil {
		_ = conn.SetReadDeadline(time.Now().Add(refusalTime)) // fails only on a closed socket
		_, err = conn.Read(make([]byte, 1<<16))
	}
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return health.Outcome{Grade: health.Failing, Certain: true, Text: "datagram refused"}
	}
	return health.Outcome{Text: "datagram accepted"}
}
