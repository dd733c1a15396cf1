//go:build unix && system

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

// realPrometheus scrapes agents and evaluates the shipped rules.
type realPrometheus struct {
	t       *testing.T
	address string
	began   time.Time
}

// startPrometheus shortens each minute of a rule's "for" to 5 s. TestAlertsFire covers the real durations.
func startPrometheus(t *testing.T, targets []string) *realPrometheus {
	binary := testtier.NeedProgram(t, "prometheus")
	rules, err := os.ReadFile(filepath.Join(repository(t), "docs/reference/alerts.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	shortened := regexp.MustCompile(`for: \d+m`).ReplaceAllStringFunc(string(rules), func(text string) string {
		minutes, _ := strconv.Atoi(strings.Trim(text, "for: m"))
		return fmt.Sprintf("for: %ds", 5*minutes)
	})
	list, _ := json.Marshal(targets)
	config := fmt.Sprintf(`{global: {scrape_interval: 2s, evaluation_interval: 1s}, rule_files: [alerts.yaml],
 scrape_configs: [{job_name: shop, static_configs: [{targets: %s}]}]}`, list)
	dir := t.TempDir()
	for name, text := range map[string]string{"alerts.yaml": shortened, "prometheus.yml": config} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := &realPrometheus{t: t, address: testport.Address(t), began: time.Now()}
	var log syncBuffer
	cmd := exec.CommandContext(t.Context(), binary, "--web.listen-address="+p.address,
		"--config.file="+filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path="+filepath.Join(dir, "data"))
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() {
			t.Logf("--- prometheus ---\n%s", &log)
		}
	})
	eventually(t, func() error {
		up, err := p.query("query", url.Values{"query": {"up == 1"}})
		if err == nil && len(up) != len(targets) {
			err = fmt.Errorf("scraped so far: %v", up)
		}
		return err
	})
	return p
}

// query returns the labels of each resulting series.
func (p *realPrometheus) query(endpoint string, form url.Values) (series []map[string]string, err error) {
	resp, err := http.PostForm("http://"+p.address+"/api/v1/"+endpoint, form)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var body struct {
		Error string
		Data  struct {
			Result []struct{ Metric map[string]string }
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil || body.Error != "" {
		return nil, fmt.Errorf("%s: %s %v", form, body.Error, err)
	}
	for _, r := range body.Data.Result {
		series = append(series, r.Metric)
	}
	return series, nil
}

func (p *realPrometheus) over(since time.Time, expr string) ([]map[string]string, error) {
	return p.query("query_range", url.Values{"query": {expr}, "step": {"1s"},
		"start": {since.Format(time.RFC3339Nano)}, "end": {time.Now().Format(time.RFC3339Nano)}})
}

// fires checks that exactly these alerts, given in sort order, are firing.
func (p *realPrometheus) fires(want ...string) func() error {
	return func() error {
		series, err := p.query("query", url.Values{"query": {`count by (alertname) (ALERTS{alertstate="firing"})`}})
		var got []string
		for _, labels := range series {
			got = append(got, labels["alertname"])
		}
		if slices.Sort(got); err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("firing: %v, want %v", got, want)
		}
		return err
	}
}

// settled checks that all targets were scraped after a moment, and that no alert is even pending.
func (p *realPrometheus) settled(after time.Time) func() error {
	return func() error {
		series, err := p.query("query", url.Values{"query": {fmt.Sprintf("ALERTS or timestamp(up) <= %d", after.Unix()+1)}})
		if err == nil && len(series) > 0 {
			err = fmt.Errorf("not settled: %v", series)
		}
		return err
	}
}

// checkDashboard requires each query of the shipped dashboard to have had a result.
func (p *realPrometheus) checkDashboard() {
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	text, err := os.ReadFile(filepath.Join(repository(p.t), "docs/reference/grafana.json"))
	if err == nil {
		err = json.Unmarshal(text, &dashboard)
	}
	if err != nil || len(dashboard.Panels) == 0 {
		p.t.Fatalf("the dashboard has no panels: %v", err)
	}
	variables := strings.NewReplacer("$job", "shop", "$__rate_interval", "1m")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			series, err := p.over(p.began, variables.Replace(target.Expr))
			if len(series) == 0 {
				p.t.Errorf("panel %q has no data: %v", panel.Title, err)
				continue
			}
			for _, label := range regexp.MustCompile(`{{(\w+)}}`).FindAllStringSubmatch(target.LegendFormat, -1) {
				if series[0][label[1]] == "" {
					p.t.Errorf("panel %q: the legend's label %s is missing from %v", panel.Title, label[1], series[0])
				}
			}
		}
	}
}
