package agent

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"heartbeat/cmd/heartbeat/internal/discovery/nameserver"
)

// listenNames opens the sockets of the name server, if one is wanted.
func (a *agent) listenNames(ctx context.Context) error {
	s := a.settings.DNS
	if s.Address == "" {
		return nil
	}
	var err error
	a.names, err = nameserver.Listen(ctx, nameserver.Config{
		Address: s.Address, Zone: s.Zone, TTL: s.TTL, Allowed: s.Allowed, PreferTag: s.PreferTag, Logger: a.log,
		Ready:    a.synchronized,
		Members:  func() nameserver.Members { return a.node.View() },
		Services: func() nameserver.Services { return a.node.Services() },
		Leads:    a.node.LeadHolders,

		Datacenter: a.settings.Consul.Datacenter,
	})
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		err = fmt.Errorf("%w; another name server or agent may run here: choose another port, such as 8600, and point balancers to it", err)
	case errors.Is(err, syscall.EACCES):
		err = fmt.Errorf("%w; this user may not listen there: choose a port above 1023, such as 8600, and point balancers to it", err)
	}
	if err != nil {
		return a.settings.Blame("dns.address", err)
	}
	if s.PreferTag != "" && a.node.Self().Tags[s.PreferTag] == "" {
		a.log.Warn().Str("tag", s.PreferTag).Msg("dns.prefer_tag has no effect for local clients until this node has the tag")
	}
	if a.api == nil {
		return nil
	}
	return a.names.RegisterMetrics(a.api.registry)
}
