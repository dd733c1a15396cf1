package membership

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"heartbeat/membership/internal/reason"

	"github.com/cockroachdb/datadriven"
)

// transcriptFrom is time 0 of the transcript. From then on, the model's pings repeat an accusation, as memberlist's do.
const transcriptFrom = faultsUntil

// TestSWIM runs three cores on the model of TestModel, whose oracle checks each step. The transcript has every message
// between them, and every change of a member's state. `go test -run TestSWIM -rewrite` rewrites it. A block
// begins with `do`, or with `do marks` to show only the changes of state, and has these commands:
//
//	probe NODE MEMBER: the node begins a routine probe
//	run DURATION: time passes
//	cut NODE NODE, repair: a link drops all packets, in both directions; all links work again
//	isolate NODE: all of its links drop all packets
//	power-off NODE
//	members: each running node's view
func TestSWIM(t *testing.T) {
	w := newWorld(t, 0, map[string]int{}) // seed 0 has the agent's settings
	w.transcript, w.nodes = &strings.Builder{}, nil
	for i := range 3 {
		w.nodes = append(w.nodes, &node{world: w, id: i, name: fmt.Sprint("n", i+1)})
	}
	for _, n := range w.nodes {
		n.start()
	}
	w.advanceTo(transcriptFrom)
	datadriven.RunTest(t, "testdata/cluster/swim.txt", func(t *testing.T, d *datadriven.TestData) string {
		w.t = t
		w.transcript.Reset()
		for line := range strings.Lines(d.Input) {
			w.command(strings.Fields(line))
		}
		if d.HasArg("marks") {
			return matching(w.transcript.String(), []string{"marks"})
		}
		return w.transcript.String()
	})
}

func (w *world) command(words []string) {
	cut := func(a, b *node) { w.cut[a.id][b.id], w.cut[b.id][a.id] = true, true }
	switch args := words[1:]; words[0] {
	case "probe":
		w.named(args[0]).probeRoutinely(w.named(args[1]))
	case "run":
		d, err := time.ParseDuration(args[0])
		if err != nil {
			w.t.Fatal(err)
		}
		w.advanceTo(w.now + d)
	case "cut":
		cut(w.named(args[0]), w.named(args[1]))
	case "isolate":
		for _, other := range w.nodes {
			cut(w.named(args[0]), other)
		}
	case "repair":
		w.cut = [maxNodes][maxNodes]bool{}
	case "power-off":
		w.named(args[0]).stop(poweredOff)
	case "members":
		for _, n := range w.nodes {
			n.printView()
		}
	default:
		w.t.Fatalf("unknown command %q", words[0])
	}
}

func (w *world) printLine(format string, args ...any) {
	fmt.Fprintf(w.transcript, "%6.3f  %s\n", (w.now - transcriptFrom).Seconds(), fmt.Sprintf(format, args...))
}

func (n *node) printView() {
	if n.dead() {
		return
	}
	var members []string
	for m := range n.core.View(epoch.Add(n.now)).All() {
		members = append(members, fmt.Sprintf("%s %v inc=%d", m.Name, m.State, m.Incarnation))
	}
	n.printLine("%s lists %s", n.name, strings.Join(members, ", "))
}

func (n *node) printMessage(to *node, message any, arrives bool) {
	if n.transcript == nil {
		return
	}
	arrow := "->"
	if !arrives {
		arrow = "-x"
	}
	n.printLine("  %s %s %s  %s", n.name, arrow, to.name, describeMessage(message))
}

// gossiped is a message that travels by gossip.
type gossiped struct{ message any }

func describeMessage(message any) string {
	switch m := message.(type) {
	case gossiped:
		return "gossip: " + describeMessage(m.message)
	case rumor:
		if m.state == Suspect {
			return fmt.Sprintf("%s accuses %s inc=%d", m.by, m.about.name, m.inc)
		}
		return fmt.Sprintf("%s is %v inc=%d", m.about.name, m.state, m.inc)
	case Testify:
		text := fmt.Sprintf("testimony of %s against %s inc=%d", reason.List(m.Witnesses), m.Subject, m.Incarnation)
		if len(m.Witnesses) == 0 {
			text = fmt.Sprintf("no testimony against %s inc=%d", m.Subject, m.Incarnation)
		}
		if m.Asker != "" {
			text += "; who knows more?"
		}
		return text
	}
	return fmt.Sprint(message)
}

// printDecision prints the effects that change a view or begin a probe. The others show as messages.
func (n *node) printDecision(e Effect) {
	if n.transcript == nil {
		return
	}
	switch e := e.(type) {
	case Changed:
		if e.Kind == ChangeCondition {
			n.printLine("%s is %v: %s", n.name, e.Condition, e.Reason)
			return
		}
		n.printLine("%s marks %s %v: %s", n.name, e.Member.Name, e.Member.State, e.Reason)
	case Reachability:
		if e.Member.Unreachable {
			n.printLine("%s marks %s unreachable: %s", n.name, e.Member.Name, e.Reason)
		}
	case RouteChanged:
		if e.Via != "" {
			n.printLine("%s reaches %s through %s", n.name, e.Subject, e.Via)
		}
	case Probe:
		kind := "as a witness"
		if e.Last {
			kind = "before its verdict"
		}
		n.printLine("%s probes %s %s, with the controls %v", n.name, e.Subject.Name, kind, targetNames(e.Controls))
	}
}
