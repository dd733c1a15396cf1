package nameserver

import (
	"errors"

	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	queries, lookups                 *prometheus.CounterVec
	byRcode                          [dns.RcodeBadVers + 1]prometheus.Counter
	hits, misses, truncated, notSent prometheus.Counter
	cacheBytes                       prometheus.Gauge
}

func newMetrics() metrics {
	m := metrics{
		queries: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "heartbeat_dns_queries_total", Help: "DNS queries, by response code.",
		}, []string{"rcode"}),
		lookups: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "heartbeat_dns_cache_lookups_total", Help: "Lookups in the DNS response cache, by result.",
		}, []string{"result"}),
		truncated: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "heartbeat_dns_truncated_total", Help: "DNS responses whose answers did not all fit.",
		}),
		notSent: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "heartbeat_dns_send_errors_total", Help: "DNS responses that could not be sent.",
		}),
		cacheBytes: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "heartbeat_dns_cache_bytes", Help: "Approximate size of the DNS response cache.",
		}),
	}
	m.hits, m.misses = m.lookups.WithLabelValues("hit"), m.lookups.WithLabelValues("miss")
	for rcode := range dns.RcodeRefused + 1 {
		m.byRcode[rcode] = m.queries.WithLabelValues(dns.RcodeToString[rcode])
	}
	m.byRcode[dns.RcodeBadVers] = m.queries.WithLabelValues("BADVERS")
	return m
}

// RegisterMetrics adds the server's metrics to a registry.
func (s *Server) RegisterMetrics(registry prometheus.Registerer) (err error) {
	m := &s.metrics
	for _, c := range []prometheus.Collector{m.queries, m.lookups, m.truncated, m.notSent, m.cacheBytes} {
		err = errors.Join(err, registry.Register(c))
	}
	return err
}
