package component

import "slices"

// Severity says what a problem means for the cluster. All but Advice make the cluster's status fail.
type Severity string

// The severities, worst first.
const (
	Critical Severity = "critical" // something that users rely on is down
	Warning  Severity = "warning"  // it works, but redundancy or durability is lost, or work is left undone
	Unknown  Severity = "unknown"  // the status cannot be determined completely
	Advice   Severity = "advice"
)

// Severities lists all severities, worst first.
var Severities = []Severity{Critical, Warning, Unknown, Advice}

// Rank is the index in Severities, or -1 for an unknown severity.
func (s Severity) Rank() int { return slices.Index(Severities, s) }

// ProblemType describes a problem code to package status, which turns problems into text. In the texts, $NAME is an
// argument, $nodes lists the reporting nodes, $node is one of them, and $host is the argument "node".
type ProblemType struct {
	Severity Severity
	Subject  string // the argument that names what is affected
	// Problems with the same code and subject are one problem, unless PerNode is set and their arguments differ.
	PerNode bool
	// Derived marks a problem that every node computes from its view and the gossiped state.
	Derived bool
	// Mutual marks a problem between the reporting node and its subject, which both may report.
	Mutual bool
	// Causes are codes that replace this one in a survey if they have the same subject.
	Causes  []string
	Message string
	// Command is what to run next. The argument "command" replaces it if status.plainCommand allows. It is empty if the
	// remedy is a setting, which Message names.
	Command string
	RunOn   string // where to run the command; empty: anywhere
}

// ReadLog is the Command for a problem whose details are in the agent's log. It works whatever runs the agent.
const ReadLog = "heartbeat monitor --recent --level warn"

// ProblemTypes holds all declared codes. It is read-only after initialization.
// docs/reference/problems.md lists the same codes.
var ProblemTypes = map[string]ProblemType{}

// DeclareProblems adds a package's codes to ProblemTypes, and panics if one is taken. Call it in a package-level
// declaration: var _ = component.DeclareProblems(...).
func DeclareProblems(types map[string]ProblemType) struct{} {
	for code, t := range types {
		if _, taken := ProblemTypes[code]; taken {
			panic("problem code " + code + " is declared twice")
		}
		ProblemTypes[code] = t
	}
	return struct{}{}
}
