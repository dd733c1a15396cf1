package httpapi

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"heartbeat/gossip/internal/component"
	"heartbeat/simulator/testtier"
)

const (
	alertRules = "../../docs/reference/alerts.yaml"
	alertTests = "testdata/alerts-test.yaml"
)

func readText(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// Prometheus's own tool plays the alerts against series that should and should
// not set them off.
func TestAlertsFire(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "promtool")
	for _, args := range [][]string{{"check", "rules", "--lint-fatal", alertRules}, {"test", "rules", alertTests}} {
		if out, err := exec.Command("promtool", args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// A rule about a metric, a label or a value that no agent has would never fire, and
// a test with such a series would not notice.
func TestAlertsSpeakOfRealSeries(t *testing.T) {
	registry := prometheus.NewRegistry()
	if _, err := New(ServerConfig{Node: newFakeNode(t), Ready: func() (bool, string) { return true, "" }, Registry: registry}); err != nil {
		t.Fatal(err)
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{alertRules, alertTests} {
		selectors := regexp.MustCompile(`\b(heartbeat_\w+)(?:\{([^}]*)\})?`).FindAllStringSubmatch(readText(t, path), -1)
		if len(selectors) < 8 {
			t.Errorf("%s speaks of %d series only", path, len(selectors))
		}
		for _, s := range selectors {
			if strings.HasPrefix(s[1], "heartbeat_problem") { // only a real node has these; see TestAlertsOnRealFaults
				for _, codes := range regexp.MustCompile(`code[=!]~?"([^"]*)"`).FindAllStringSubmatch(s[2], -1) {
					for code := range strings.SplitSeq(codes[1], "|") {
						if _, declared := component.ProblemTypes[code]; !declared {
							t.Errorf("%s: there is no problem %s", path, code)
						}
					}
				}
				continue
			}
			if strings.Contains(descIncident.String(), `"`+s[1]+`"`) { // likewise; see TestFirewallThatDropsUDP
				continue
			}
			i := slices.IndexFunc(families, func(f *dto.MetricFamily) bool { return f.GetName() == s[1] })
			if i < 0 {
				t.Errorf("%s: no agent has a metric %s", path, s[1])
				continue
			}
			for _, label := range regexp.MustCompile(`(\w+)=~?"([^"]*)"`).FindAllStringSubmatch(s[2], -1) {
				if given := label[1] == "job" || label[1] == "instance"; !given && !hasLabel(families[i], label[1], label[2]) {
					t.Errorf("%s: %s never has %s", path, s[1], label[0])
				}
			}
		}
	}
}

// hasLabel tells whether each of the values, separated by |, occurs.
func hasLabel(family *dto.MetricFamily, name, values string) bool {
	for value := range strings.SplitSeq(values, "|") {
		if !slices.ContainsFunc(family.Metric, func(m *dto.Metric) bool {
			return slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool { return l.GetName() == name && l.GetValue() == value })
		}) {
			return false
		}
	}
	return true
}

func TestEveryAlertIsTried(t *testing.T) {
	played := readText(t, alertTests)
	for _, alert := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(readText(t, alertRules), -1) {
		if !strings.Contains(played, `alertname="`+alert[1]+`"`) {
			t.Errorf("%s says nowhere when %s fires", alertTests, alert[1])
		}
	}
}

func TestDocsListEveryCode(t *testing.T) {
	doc := readText(t, "../../docs/reference/problems.md")
	for code, p := range component.ProblemTypes {
		if !regexp.MustCompile("(?m)^\\|[^|]*`" + code + "`[^|]*\\| " + string(p.Severity) + " ").MatchString(doc) {
			t.Errorf("docs/reference/problems.md has no row for %s with severity %s", code, p.Severity)
		}
	}
}

func TestRunbookHasEveryAlert(t *testing.T) {
	runbook := readText(t, "../../docs/operate/runbook.md")
	alerts := regexp.MustCompile(`- alert: Heartbeat(\w+)`).FindAllStringSubmatch(readText(t, "../../docs/reference/alerts.yaml"), -1)
	if len(alerts) == 0 {
		t.Fatal("alerts.yaml has no alert")
	}
	for _, alert := range alerts {
		if !regexp.MustCompile("(?m)^\\|[^|]*`" + alert[1] + "`").MatchString(runbook) {
			t.Errorf("docs/operate/runbook.md has no entry for %s", alert[1])
		}
	}
}
