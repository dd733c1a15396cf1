package scenario

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// place is a function that must consider every fault.
type place struct {
	file     string // below simulator/
	function string
	helper   string   // a second function of the file that may name the fault instead
	todo     string   // what a new fault needs there
	exempt   []string // the faults for which the function is right although it does not name them
}

// stepPlaces must name each fault of a Step, as in st.Pause.
var stepPlaces = []place{
	{file: "scenario/validate_steps.go", function: "faults", todo: "add it to the list"},
	{file: "scenario/validate_steps.go", function: "fault", todo: "check its nodes and values"},
	{file: "scenario/faultname.go", function: "faultName", todo: "give it a short name for reports"},
	{file: "scenario/explain.go", function: "describeFault", todo: "describe it in a sentence"},
}

// A fault either lasts for a duration, or stops or starts nodes. So it needs only one of these two lists.
var (
	lastingPlaces = []place{
		{file: "scenario/step.go", function: "lasting",
			todo: "add it to the list, or to Step.change instead if it stops or starts nodes"},
		{file: "scenario/resolve.go", function: "occur",
			todo: "fill in its Fault: with r.link or r.partition if it affects links, or with a FaultKind of plan.go"},
		{file: "oracle/untested.go", function: "WhyUntested", helper: "cutsLinks",
			todo:   "add it to held if it pauses or slows a node, or to cutsLinks if it cuts links",
			exempt: []string{"Unwell"}},
	}
	instantPlaces = []place{
		{file: "scenario/resolve.go", function: "change", todo: "choose its verb", exempt: []string{"Start"}},
	}
)

// kindPlaces must name each FaultKind, as in PauseFault.
var kindPlaces = []place{
	{file: "scenario/plan.go", function: "String", todo: "write it with its nodes and values"},
	{file: "scenario/truth.go", function: "applyFault",
		todo:   "record it; by default, it makes the processes of its Nodes unhealthy",
		exempt: []string{"PauseFault", "StallFault"}},
	{file: "oracle/episode.go", function: "involves",
		todo:   "say which missed probes it explains; by default, those on the links that it strikes",
		exempt: []string{"PartitionFault", "LinkWorse", "UnwellFault"}},
	{file: "engine/virtual/play.go", function: "act",
		todo:   "apply it in virtual time; by default, only Truth.Link, Frozen and Late take effect",
		exempt: []string{"PartitionFault", "LinkWorse", "PauseFault", "StallFault"}},
	{file: "engine/live/faults.go", function: "wanted",
		todo:   "apply it to real agents; by default, only Truth.Link, MachineSilent and Late take effect",
		exempt: []string{"PartitionFault", "LinkWorse", "PauseFault", "StallFault", "UnwellFault"}},
}

// examples has a valid step for each fault, in a cluster of five in which n5 has been killed.
var examples = map[string]string{
	"partition": "for: 5s, partition: {shape: halves}",
	"link":      "for: 5s, link: {from: n1, to: n2, loss: 10%}",
	"pause":     "for: 5s, pause: {node: n2}",
	"stall":     "for: 5s, stall: {node: n2, late: 1s..2s}",
	"unwell":    "for: 5s, unwell: {service: web, node: n2}",
	"kill":      "kill: {node: n2}",
	"start":     "start: {node: n5}",
	"leave":     "leave: {node: n2}",
	"restart":   "restart: {node: n2, down: 1s}",
}

// TestEveryPlaceHasEveryFault guides the author of a new fault. The compiler cannot see that a switch lacks a case, and
// one missing case would hide the next from a test that only runs the fault. So this test reads the source.
func TestEveryPlaceHasEveryFault(t *testing.T) {
	reference := readSource(t, "../docs/reference/scenario.md")
	for _, f := range faultFields() {
		name := reflect.TypeFor[Step]().Field(f.index).Name
		places := slices.Concat(stepPlaces, lastingPlaces)
		if _, _, _, instant := stepWith(f.name).change(); instant {
			places = slices.Concat(stepPlaces, instantPlaces)
		}
		for _, p := range places {
			p.require(t, name, `\b(st|s)\.`+name+`\b`)
		}
		if !strings.Contains(reference, "\n| `"+f.name+"` |") {
			t.Errorf("docs/reference/scenario.md lacks %s: add a row to the table of faults", name)
		}
		if examples[f.name] == "" {
			t.Errorf("simulator/scenario/places_test.go lacks %s: add a step to examples", name)
		}
	}
	kinds := regexp.MustCompile(`(\w+) +FaultKind = `).FindAllStringSubmatch(readSource(t, "scenario/plan.go"), -1)
	if len(kinds) == 0 {
		t.Fatal("found no FaultKind in plan.go")
	}
	for _, kind := range kinds {
		for _, p := range kindPlaces {
			p.require(t, kind[1], `\b`+kind[1]+`\b`)
		}
	}
}

func TestEveryFaultIsNamedAndPlanned(t *testing.T) {
	const head = "version: 1\nname: test\ncluster: {nodes: 5, services: {web: all}}\n"
	for key, example := range examples {
		t.Run(key, func(t *testing.T) {
			s := parse(t, head+"timeline: [{at: 1s, kill: n5}, {at: 2s, "+example+"}]\n")
			for _, text := range []string{s.FaultName(1), s.DescribeStep(1)} {
				if strings.Contains(text, unknownFault) {
					t.Errorf("it is called %q", text)
				}
			}
			plan, err := s.Resolve(1)
			if err != nil {
				t.Fatal(err)
			}
			planned := func(a Action) bool { return a.Step == 1 && (a.Fault == nil || a.Fault.Kind != "") }
			if !slices.ContainsFunc(plan.Actions, planned) {
				t.Errorf("the plan lacks it, or its FaultKind: %v", plan.Actions)
			}
			for _, f := range plan.Faults {
				if (f.Kind == LinkWorse || f.Kind == PartitionFault) && f.strikes == nil {
					t.Errorf("its kind is %s, but it selects no links: call r.link or r.partition in occur", f.Kind)
				}
			}
		})
	}
}

// require fails unless the function matches the pattern, or is exempt from the fault.
func (p place) require(t *testing.T, fault, pattern string) {
	t.Helper()
	if slices.Contains(p.exempt, fault) || regexp.MustCompile(pattern).MatchString(p.source(t)) {
		return
	}
	otherwise := ""
	if p.exempt != nil {
		otherwise = " (if nothing is needed, add it to exempt in places_test.go)"
	}
	t.Errorf("simulator/%s: %s lacks %s: %s%s", p.file, p.function, fault, p.todo, otherwise)
}

// source returns the text of the file's functions with the place's names.
func (p place) source(t *testing.T) (text string) {
	t.Helper()
	source, positions := readSource(t, p.file), token.NewFileSet()
	file, err := parser.ParseFile(positions, p.file, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && (f.Name.Name == p.function || f.Name.Name == p.helper) {
			text += source[positions.Position(f.Pos()).Offset:positions.Position(f.End()).Offset]
		}
	}
	if text == "" {
		t.Fatalf("simulator/%s has no function %s: update places_test.go", p.file, p.function)
	}
	return text
}

// readSource reads a file by its path from simulator/.
func readSource(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile("../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func faultFields() []field {
	return slices.DeleteFunc(fieldsOf(reflect.TypeFor[Step]()), func(f field) bool { return !f.choice })
}

// stepWith returns a step that has only the fault with that key, without any values.
func stepWith(key string) *Step {
	var st Step
	for _, f := range faultFields() {
		if f.name == key {
			fault := reflect.ValueOf(&st).Elem().Field(f.index)
			fault.Set(reflect.New(fault.Type().Elem()))
		}
	}
	return &st
}
