package httpapi

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
)

// promlint is what promtool check metrics runs.
func TestOnlyDeprecatedMemberlistMetricsFailLint(t *testing.T) {
	reg := prometheus.NewRegistry()
	sink, err := newMemberlistSink(reg)
	if err != nil {
		t.Fatal(err)
	}
	sink.probeWait = func() time.Duration { return 1500 * time.Millisecond }
	sink.IncrCounterWithLabels([]string{"memberlist", "udp", "sent"}, 7, nil)
	sink.AddSampleWithLabels([]string{"memberlist", "probeNode"}, 2000, nil)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		values[f.GetName()] = f.Metric[0].GetCounter().GetValue() + f.Metric[0].GetSummary().GetSampleSum()
		problems, err := promlint.NewWithMetricFamilies([]*dto.MetricFamily{f}).Lint()
		if err != nil || (len(problems) > 0) != strings.HasPrefix(f.GetHelp(), "Deprecated") {
			t.Errorf("%s (%s): %v, %v", f.GetName(), f.GetHelp(), problems, err)
		}
	}
	for name, want := range map[string]float64{
		"memberlist_udp_sent": 7, "memberlist_udp_sent_total": 7, "memberlist_probeNode": 500, "memberlist_probe_node_seconds": 0.5,
	} {
		if values[name] != want {
			t.Errorf("%s is %v, want %v", name, values[name], want)
		}
	}
}
