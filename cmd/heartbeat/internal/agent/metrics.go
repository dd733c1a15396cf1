package agent

import (
	"errors"
	"fmt"
	"sync"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// processMetrics is shared by all agents of a process, because memberlist reports to one global sink.
var processMetrics = sync.OnceValues(func() (*prometheus.Registry, error) {
	registry := prometheus.NewRegistry()
	return registry, httpapi.ProcessMetrics(registry)
})

// newRegistry returns what /metrics of one agent shows beside the API's own.
func newRegistry() (*prometheus.Registry, error) {
	process, err := processMetrics()
	if err != nil {
		return nil, err
	}
	registry := prometheus.NewRegistry()
	if err := registry.Register(process); err != nil {
		return nil, fmt.Errorf("cannot register metrics: %w", err)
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
