package promises

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// TestProblemCodes pins the codes of `heartbeat status`, which scripts and alerts match.
func TestProblemCodes(t *testing.T) {
	var codes []string
	for node := range syntax(t, "") {
		table, ok := node.(*ast.CompositeLit)
		if !ok || table.Type == nil || !strings.HasSuffix(types.ExprString(table.Type), "]component.ProblemType") {
			continue
		}
		for _, entry := range table.Elts {
			key := entry.(*ast.KeyValueExpr).Key
			if literal(key) == "" {
				t.Errorf("cannot pin the problem code %s: declare it with a string literal", types.ExprString(key))
			}
			codes = append(codes, literal(key))
		}
	}
	keep(t, "problems", codes, among(codes))
}

// TestPartitionFinding pins the fields and kinds of the finding of `heartbeat partitions`.
func TestPartitionFinding(t *testing.T) {
	nodes := syntax(t, "/heartbeat/internal/diagnosis/partition")
	offered := jsonFields(nodes)
	for node := range nodes {
		if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 && types.ExprString(spec.Type) == "Kind" {
			offered = append(offered, "kind "+literal(spec.Values[0]))
		}
	}
	keep(t, "finding", offered, compatible(offered))
}
