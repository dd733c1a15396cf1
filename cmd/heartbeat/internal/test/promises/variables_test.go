//go:build unix

package promises

import (
	"go/ast"
	"go/token"
	"go/types"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/runners/eventhook"
	"heartbeat/gossip/httpapi"
)

// testVariables pins the HEARTBEAT_* variables that each kind of hook receives, and any other that the source names.
// leadEnv is the output of env under `heartbeat lead run`. TestSettings covers the variables of settings.
func testVariables(t *testing.T, leadEnv, leadEventEnv string) {
	var event httpapi.Event
	var session httpapi.SessionEvent
	fill(reflect.ValueOf(&event).Elem(), 6)
	fill(reflect.ValueOf(&session).Elem(), 6)
	member, service, announcement := event, event, event
	member.Service, member.Announcement = nil, nil
	service.Member, service.Announcement = nil, nil
	announcement.Member, announcement.Service = nil, nil

	var offered []string
	covered := map[string]bool{}
	for hook, env := range map[string][]string{
		"lead-run":           strings.Split(leadEnv, "\n"),
		"lead-event":         strings.Split(leadEventEnv, "\n"),
		"member-event":       eventhook.OfEvent(member).Env,
		"service-event":      eventhook.OfEvent(service).Env,
		"announcement-event": eventhook.OfEvent(announcement).Env,
		"session-release":    eventhook.OfSession(session).Env,
	} {
		for _, pair := range env {
			if m := variable.FindStringSubmatch(pair); m != nil {
				offered, covered[m[1]] = append(offered, m[1]+" "+hook), true
			}
		}
	}
	for _, setting := range settings(t) {
		key, _, _ := strings.Cut(setting, "=")
		covered["HEARTBEAT_"+strings.ToUpper(strings.ReplaceAll(key, ".", "_"))] = true
	}
	for _, name := range variablesInSource(t) {
		if !covered[name] {
			offered = append(offered, name)
		}
	}
	keep(t, "variables", offered, func(promise string) error {
		if covered[promise] {
			return nil
		}
		return among(offered)(promise)
	})
}

var variable = regexp.MustCompile(`^(HEARTBEAT_[A-Z0-9_]*[A-Z0-9])(=|$)`)

// variablesInSource finds "HEARTBEAT_X_Y", Prefix + "Y" and Sprintf("%sY", Prefix).
func variablesInSource(t *testing.T) []string {
	nodes, prefixes := syntax(t, ""), map[string]string{}
	for node := range nodes {
		if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 && strings.HasPrefix(literal(spec.Values[0]), "HEARTBEAT_") {
			prefixes[spec.Names[0].Name] = literal(spec.Values[0])
		}
	}
	prefix := func(e ast.Expr) string {
		name := types.ExprString(e)
		return prefixes[name[strings.LastIndex(name, ".")+1:]]
	}
	var names []string
	for node := range nodes {
		text := literal(node)
		if sum, ok := node.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			text = prefix(sum.X) + literal(sum.Y)
		} else if call, ok := node.(*ast.CallExpr); ok && len(call.Args) > 1 {
			text = strings.Replace(literal(call.Args[0]), "%s", prefix(call.Args[1]), 1)
		}
		if m := variable.FindStringSubmatch(text); m != nil {
			names = append(names, m[1])
		}
	}
	return names
}

// fill sets every exported field down to the given depth, since a variable may be omitted for a zero value.
func fill(v reflect.Value, depth int) {
	switch {
	case !v.CanSet() || depth == 0:
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), depth-1)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth-1)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, depth-1)
		}
	}
}
