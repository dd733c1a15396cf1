package httpapi

import (
	"context"
	"net"
)

// ServeReadOnly is like Serve, but it serves only /metrics and the health and load balancer checks, in plain HTTP and
// without authentication. Its limits are separate from those of the other listeners.
func (s *Server) ServeReadOnly(ctx context.Context, ln net.Listener) error {
	cfg := ServiceConfig{
		Name: "agent", Docs: s.Service.cfg.Docs + ", and api.read_address serves only metrics and health checks",
		Open: []string{"/"}, Hosts: s.cfg.Hosts, Logger: s.cfg.Logger, Answered: s.count, evicted: s.Service.cfg.evicted,
	}
	for _, rt := range s.table() {
		if rt.access == accessOpen || rt.Path == "/metrics" {
			cfg.Routes = append(cfg.Routes, rt.Route)
		}
	}
	service, err := NewService(cfg)
	if err != nil {
		_ = ln.Close()
		return err
	}
	// With roles and no grant, nobody is trusted: any address is safe, and /readyz gives no details.
	service.guard.policy.Store(&policy{roles: true})
	return service.Serve(ctx, ln)
}
