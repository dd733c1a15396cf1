package deptest

import (
	"slices"
	"strings"
	"testing"
)

// Every directory of gossip/internal that is not named here is a capability, so a new one needs no rule of its own.
func TestCapabilitiesAndSwimStayApart(t *testing.T) {
	type layer struct {
		imports []string
		reason  string
	}
	layers := map[string]layer{
		"base":      {nil, "utilities know nothing of their users"},
		"swim":      {[]string{"base"}, "failure detection must work without any capability"},
		"seeds":     {[]string{"base"}, "seed addresses are parsed and resolved without a node"},
		"keyring":   {[]string{"base"}, "keys are stored without a node"},
		"doctor":    {[]string{"base", "seeds", "keyring"}, "the doctor checks a host that may run no node"},
		"boards":    {[]string{"base"}, "gossiped state does not know what it carries"},
		"incident":  {[]string{"base"}, "incidents follow from observations alone, and several capabilities show them"},
		"joining":   {[]string{"base", "boards", "component", "seeds", "swim"}, "a node joins without any capability"},
		"majority":  {[]string{"base", "boards", "component", "swim"}, "the majority is confirmed without any capability"},
		"component": {[]string{"base", "boards"}, "the interface depends on neither of its sides"},
	}
	capability := layer{[]string{"base", "boards", "component", "incident"}, "a capability reaches the node only through its Host"}
	directory := func(path string) (string, bool) {
		rest, ok := strings.CutPrefix(path, module+"/gossip/internal/")
		name, _, _ := strings.Cut(rest, "/")
		return name, ok
	}
	for _, p := range list(t) {
		from, inside := directory(p.ImportPath)
		rule, named := layers[from]
		if !named {
			rule = capability
		}
		for _, dep := range p.Deps {
			if to, ok := directory(dep); inside && ok && to != from && !slices.Contains(rule.imports, to) {
				t.Errorf("%s imports %s, but %s", p.ImportPath, dep, rule.reason)
			}
		}
	}
}

func TestDetectorRunsAlone(t *testing.T) {
	const swim = module + "/gossip/internal/swim"
	for _, p := range list(t) {
		for _, imported := range p.Imports {
			if strings.HasPrefix(imported, swim+"/") && !strings.HasPrefix(p.ImportPath, swim) {
				t.Errorf("%s imports %s, but the detector's parts are reached only through swim.Detector", p.ImportPath, imported)
			}
		}
		for _, dep := range p.Deps {
			if p.ImportPath == swim && (dep == module+"/gossip" || strings.HasPrefix(dep, "go.etcd.io/")) {
				t.Errorf("%s imports %s, but a Detector runs without a Node, Raft or a database", swim, dep)
			}
		}
	}
}

func TestGroupsOfTheBinaryAreLayers(t *testing.T) {
	mayImport := map[string][]string{
		"cli":       {"agent", "diagnosis", "discovery", "runners", "config", "base"},
		"agent":     {"discovery", "config", "base"},
		"diagnosis": {"discovery", "config", "base"},
		"discovery": {"config", "base"},
		"runners":   {"config", "base"},
		"config":    {"base"},
		"base":      nil,
		"test":      nil,
	}
	checkLayers(t, internal, mayImport)
}

// The package at the top, which has no name here, puts the stages of a run together.
func TestStagesOfTheSimulatorAreLayers(t *testing.T) {
	checkLayers(t, module+"/simulator", map[string][]string{
		"cmd":        {"", "internal"},
		"":           {"scenario", "engine", "oracle", "internal", "internal/overview"},
		"scenario":   nil,
		"engine":     {"scenario", "inject", "internal"},
		"inject":     {"internal"},
		"oracle":     {"scenario"},
		"report":     {"scenario", "oracle"},
		"gossiptest": {"engine"},
		"testtier":   nil,
		"internal":   nil,

		"internal/overview": {"scenario", "oracle"},
	})
}

// checkLayers requires that each directory of a tree imports only the listed ones of the others. A package that
// has an entry of its own does not belong to its directory.
func checkLayers(t *testing.T, tree string, mayImport map[string][]string) {
	group := func(path string) (string, bool) {
		rest, ok := strings.CutPrefix(path+"/", tree+"/")
		own := strings.TrimSuffix(rest, "/")
		if _, listed := mayImport[own]; listed {
			return own, ok
		}
		name, _, _ := strings.Cut(rest, "/")
		return name, ok
	}
	for _, p := range list(t) {
		from, inside := group(p.ImportPath)
		if !inside {
			continue
		}
		allowed, known := mayImport[from]
		if !known {
			t.Errorf("%s is in none of the groups that ARCHITECTURE.md lists", p.ImportPath)
		}
		for _, imported := range p.Imports {
			if to, ok := group(imported); ok && to != from && !slices.Contains(allowed, to) {
				t.Errorf("%s imports %s, but %q may import only %q", p.ImportPath, imported, from, allowed)
			}
		}
	}
}
