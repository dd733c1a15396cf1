package agent

import (
	"errors"
	"fmt"
	"sync"
	"syscall"

	"github.com/hashicorp/go-metrics"
	sink "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"heartbeat/gossip"
)

// engineMetrics is where the engine's own metrics are collected. The engine
// reports to one place per process, so it is set up once, however many agents
// run in it.
var engineMetrics = sync.OnceValues(func() (*sink.PrometheusSink, error) {
	s, err := sink.NewPrometheusSinkFrom(sink.PrometheusOpts{Name: "heartbeat_engine", Registerer: prometheus.NewRegistry()})
	if err != nil {
		return nil, err
	}
	cfg := metrics.DefaultConfig("")
	cfg.EnableHostname = false
	cfg.EnableRuntimeMetrics = false // the Go collector has them
	// What the engine reports as the size of its state is the size of whatever
	// it sent last.
	cfg.BlockedPrefixes = []string{"memberlist.size.local"}
	_, err = metrics.NewGlobal(cfg, s)
	return s, err
})

// newRegistry returns what /metrics of one agent shows beside the API's own.
func newRegistry() (*prometheus.Registry, error) {
	engine, err := engineMetrics()
	if err != nil {
		return nil, fmt.Errorf("cannot set up memberlist's metrics: %w", err)
	}
	registry := prometheus.NewRegistry()
	for _, c := range []prometheus.Collector{
		engine, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		if err := registry.Register(c); err != nil {
			return nil, fmt.Errorf("cannot register metrics: %w", err)
		}
	}
	return registry, nil
}

// saveMetrics show which files of the data directory cannot be saved. A nil *saveMetrics records nothing.
type saveMetrics struct {
	errors  *prometheus.CounterVec
	unsaved *prometheus.GaugeVec
	causes  sync.Map // the error of each unsaved file, by name
}

func newSaveMetrics() *saveMetrics {
	return &saveMetrics{
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "heartbeat_state_save_errors_total", Help: "Saves of a file in the data directory that failed or timed out.",
		}, []string{"file"}),
		unsaved: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "heartbeat_state_unsaved", Help: "1 from a failed or timed-out save of a file until a save succeeds.",
		}, []string{"file"}),
	}
}

func (m *saveMetrics) failed(file string, cause error) {
	if m != nil {
		m.causes.Store(file, cause)
		m.errors.WithLabelValues(file).Inc()
		m.unsaved.WithLabelValues(file).Set(1)
	}
}

func (m *saveMetrics) saved(file string) {
	if m != nil {
		m.causes.Delete(file)
		m.errors.WithLabelValues(file) // exports 0
		m.unsaved.WithLabelValues(file).Set(0)
	}
}

// problems lists the unsaved files for the cluster's status.
func (m *saveMetrics) problems() (found []gossip.Problem) {
	for file, cause := range m.causes.Range {
		err := cause.(error)
		if errno, ok := errors.AsType[syscall.Errno](err); ok {
			err = errno // without the name of a temporary file, which changes with each attempt
		}
		args := map[string]string{"file": file.(string), "error": oneLine(err)}
		found = append(found, gossip.Problem{Code: "state_unsaved", Args: args})
	}
	return found
}
