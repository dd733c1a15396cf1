package services

import (
	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

var (
	passing = prometheus.NewDesc("heartbeat_check_passing", "Whether the last run of a local health check passed or returned a warning.", []string{"service", "check"}, nil)
	warning = prometheus.NewDesc("heartbeat_check_warning", "Whether the last run of a local health check returned a warning.", []string{"service", "check"}, nil)
	seconds = prometheus.NewDesc("heartbeat_check_seconds", "Duration of the last run of a local health check.", []string{"service", "check"}, nil)
)

// Describe implements prometheus.Collector.
func (s *Services) Describe(descriptions chan<- *prometheus.Desc) {
	descriptions <- passing
	descriptions <- warning
	descriptions <- seconds
}

// Collect implements prometheus.Collector.
func (s *Services) Collect(metrics chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, svc := range s.own {
		for _, c := range svc.checks {
			if c.took == 0 {
				continue // it has not run yet
			}
			good, warned := 1.0, 0.0
			switch c.last.Grade {
			case health.Failing:
				good = 0
			case health.Warning:
				warned = 1
			}
			metrics <- prometheus.MustNewConstMetric(warning, prometheus.GaugeValue, warned, name, c.label)
			metrics <- prometheus.MustNewConstMetric(passing, prometheus.GaugeValue, good, name, c.label)
			metrics <- prometheus.MustNewConstMetric(seconds, prometheus.GaugeValue, c.took.Seconds(), name, c.label)
		}
	}
}
