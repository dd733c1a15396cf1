//go:build unix

package promises

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip/httpapi"
)

// testMetrics pins metric names and labels. A scrape omits metrics that have no value yet, so the API's registry and
// the source are consulted too.
func testMetrics(t *testing.T, a *agent) {
	registry := prometheus.NewRegistry()
	ready := func() (bool, string) { return true, "" }
	if _, err := httpapi.New(httpapi.ServerConfig{Node: startNode(t), Ready: ready, Registry: registry}); err != nil {
		t.Fatal(err)
	}
	metrics := slices.Concat(described(registry), scraped(a.get(t, "/metrics")))
	holds(t, "testdata/lists/f3e54e8/metrics.txt", among(metrics)) // all registered, not just declared
	for node := range syntax(t, "") {
		call, ok := node.(*ast.CallExpr)
		if !ok || !strings.HasPrefix(types.ExprString(call.Fun), "prometheus.New") {
			continue
		}
		var labels []string
		for _, arg := range call.Args {
			if list, ok := arg.(*ast.CompositeLit); ok && types.ExprString(list.Type) == "[]string" {
				labels = literals(ast.Preorder(list), `\w+`)
			}
		}
		for _, name := range literals(ast.Preorder(call), `heartbeat_\w*[^_]`) {
			if !slices.ContainsFunc(metrics, func(m string) bool { return strings.HasPrefix(m, name+"{") }) {
				metrics = append(metrics, name+"{"+strings.Join(labels, ",")+"}")
			}
		}
	}
	keep(t, "metrics", metrics, among(metrics))
}

// scraped lists our metrics in a scrape, each with the labels of its first sample.
func scraped(text string) []string {
	label := regexp.MustCompile(`[{,](\w+)="`)
	var lines []string
	for _, family := range regexp.MustCompile(`# TYPE (heartbeat_\w+) .*\n(.*)`).FindAllStringSubmatch(text, -1) {
		var labels []string
		for _, m := range label.FindAllStringSubmatch(family[2], -1) {
			if m[1] != "le" && m[1] != "quantile" {
				labels = append(labels, m[1])
			}
		}
		lines = append(lines, family[1]+"{"+strings.Join(distinct(labels), ",")+"}")
	}
	return lines
}

// described lists all metrics, also those that have no value yet, as
// "name{label,label}".
func described(registry *prometheus.Registry) []string {
	descs := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descs)
		close(descs)
	}()
	form := regexp.MustCompile(`fqName: "([^"]*)".*constLabels: {([^}]*)}, variableLabels: {([^}]*)}`)
	var lines []string
	for d := range descs {
		m := form.FindStringSubmatch(d.String())
		var labels []string
		for _, label := range slices.Concat(strings.Split(m[2], ","), strings.Split(m[3], ",")) {
			if name, _, _ := strings.Cut(label, "="); name != "" {
				labels = append(labels, name)
			}
		}
		slices.Sort(labels)
		lines = append(lines, m[1]+"{"+strings.Join(labels, ",")+"}")
	}
	return lines
}
