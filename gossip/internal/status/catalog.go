package status

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/usertext/words"
)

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

func (s Severity) rank() int { return slices.Index(Severities, s) }

// entry describes a problem code. In its texts, $NAME is an argument, $nodes lists the reporting nodes, $node is one
// of them, and $host is the argument "node". See plainCommand for the argument "command".
type entry struct {
	severity Severity
	subject  string // the argument that names what is affected
	// Problems with the same code and subject are one problem, unless perNode is set and their arguments differ.
	perNode bool
	// derived marks a problem that every node computes from its view and the gossiped state.
	derived bool
	// mutual marks a problem between the reporting node and its subject, which both may report.
	mutual bool
	// causes are codes that replace this one in a survey if they have the same subject.
	causes  []string
	message string
	command string
	runOn   string // where to run the command; empty: anywhere
}

const readLog = "journalctl -u heartbeat -p warning"

// catalog is the only place that turns problems into text. docs/monitoring.md lists the same codes.
var catalog = map[string]entry{
	"member_failed": {severity: Critical, subject: "member", derived: true,
		message: "member $member has failed or is unreachable", command: "heartbeat why $member"},
	"member_missing": {severity: Unknown, subject: "member",
		message: "member $member has not been seen since $nodes restarted; start it, unless it is gone for good",
		command: "heartbeat force-leave $member", runOn: "$node"},
	"partitioned": {severity: Critical, perNode: true,
		message: "most members are unreachable from $nodes, so the rest of this view may be wrong",
		command: "heartbeat partitions"},
	"address_unreachable": {severity: Critical, perNode: true,
		message: "other members cannot reach $nodes: $reason", command: "heartbeat info", runOn: "$node"},
	"degraded": {severity: Advice, perNode: true,
		message: "failure detection is slow on $nodes, because of CPU starvation or packet loss",
		command: "heartbeat info", runOn: "$node"},
	"not_ready": {severity: Unknown, perNode: true,
		message: "not part of a cluster: $nodes ($reason)", command: "heartbeat health --ready", runOn: "$node"},
	"not_synchronized": {severity: Unknown, perNode: true,
		message: "member $nodes has just joined and is still receiving the cluster's state", command: "heartbeat status"},
	"no_report": {severity: Unknown, perNode: true,
		message: "no status report from $nodes: unreachable, overloaded, or running an older release",
		command: "heartbeat info", runOn: "$node"},
	"views_differ": {severity: Unknown, perNode: true,
		message: "the member list differs on $nodes; this is normal for a few seconds after a change",
		command: "heartbeat partitions"},
	"more_problems": {severity: Warning, perNode: true,
		message: "$count more problems on $nodes are not listed", command: "heartbeat status", runOn: "$node"},

	"link_broken": {severity: Warning, subject: "member", mutual: true,
		message: "the link to $member is broken ($state), as measured by $nodes", command: "heartbeat links"},
	"link_degraded": {severity: Warning, subject: "member", mutual: true,
		message: "the link to $member is $state, as measured by $nodes", command: "heartbeat links"},

	"service_down": {severity: Critical, subject: "service", derived: true,
		message: "service $service has no healthy instance", command: "heartbeat services $service"},
	"service_fail_open": {severity: Critical, subject: "service", derived: true,
		message: "service $service has no healthy instance and fails open: unhealthy instances get traffic",
		command: "heartbeat services $service"},
	"service_drained": {severity: Advice, subject: "service", derived: true,
		message: "the only instance of service $service is drained",
		command: "heartbeat undrain $service", runOn: "$member"},
	"check_failing": {severity: Warning, subject: "service", derived: true,
		message: "check $service is failing on $members: $reason", command: "heartbeat services $service"},
	"task_failed": {severity: Warning, subject: "member", derived: true,
		message: "a task is failing on $member: $reason", command: "heartbeat tasks", runOn: "$member"},

	"no_voters": {severity: Critical, perNode: true,
		message: "candidates on $nodes cannot become leader: no voters are configured", command: "heartbeat leads"},
	"voter_no_quorum": {severity: Critical, perNode: true,
		message: "no majority of the voters is reachable from $nodes", command: "heartbeat leads"},
	"leads_unknown": {severity: Unknown, perNode: true,
		message: "leads and jobs are not checked, because $nodes reaches no Raft leader", command: "heartbeat leads"},
	"voter_failed": {severity: Warning, subject: "voter", perNode: true,
		message: "voting has stopped on $nodes: $error", command: readLog, runOn: "$node"},
	"voter_unreachable": {severity: Warning, subject: "voter", causes: []string{"voter_failed", "voter_state_lost"},
		message: "voter $voter does not respond, so leader election tolerates one fewer failure",
		command: "heartbeat leads"},
	"voter_state_lost": {severity: Warning, subject: "voter",
		message: "voter $voter lost its Raft state and cannot vote until it is added again", command: "heartbeat leads"},
	"lead_no_leader": {severity: Critical, subject: "lead",
		message: "lead $lead has no leader: $reason", command: "heartbeat leads"},
	"lead_no_eligible_host": {severity: Critical, subject: "lead",
		message: "lead $lead has no leader: no eligible host is a candidate: $eligible", command: "heartbeat leads"},
	"job_failed": {severity: Warning, subject: "lead",
		message: "job $lead failed on $host with exit code $exit_code", command: "heartbeat leads"},
	"job_interrupted": {severity: Warning, subject: "lead",
		message: "job $lead was interrupted on $host", command: "heartbeat leads"},
	"job_overdue": {severity: Warning, subject: "lead",
		message: "job $lead is overdue; it last started at $last_start", command: "heartbeat leads"},

	"release_backlog": {severity: Warning, perNode: true,
		message: "session releases are stuck on $nodes ($pending pending, the oldest for $oldest): $error",
		command: "heartbeat sessions releases", runOn: "$node"},
	"releases_dropped": {severity: Warning, perNode: true,
		message: "session releases were dropped on $nodes ($count so far); reconcile the application's records",
		command: readLog, runOn: "$node"},
	"releases_waiting": {severity: Warning, perNode: true,
		message: "session releases for absent hosts wait on $nodes until $needed members are back",
		command: "heartbeat members"},
	"session_store_failing": {severity: Warning, perNode: true,
		message: "cannot save sessions on $nodes: $error", command: readLog, runOn: "$node"},
	"sessions_full": {severity: Warning, perNode: true,
		message: "new sessions are refused on $nodes: sessions.max ($limit) is reached",
		command: "heartbeat sessions", runOn: "$node"},

	"state_unsaved": {severity: Warning, subject: "file", perNode: true,
		message: "cannot save $file on $nodes: $error", command: readLog, runOn: "$node"},
	"state_lost": {severity: Warning, subject: "file", perNode: true,
		message: "$file could not be restored on $nodes, which lost its $lost; " +
			"create them again if needed, then $acknowledge",
		command: readLog, runOn: "$node"},
	"api_open": {severity: Advice, perNode: true,
		message: "every local user has full access to the API on $nodes; set api.roles",
		command: "heartbeat config sample"},
	"unencrypted": {severity: Advice, perNode: true,
		message: "gossip is not encrypted on $nodes; give all nodes one encryption.keyring",
		command: "heartbeat help keygen"},
}

// Codes lists the known problem codes.
func Codes() []string { return slices.Sorted(maps.Keys(catalog)) }

// Finding is a problem as it is shown.
type Finding struct {
	Code     string
	Severity Severity
	Subject  string
	Args     map[string]string
	Nodes    []string // that report it, sorted
	Message  string
	Command  string
	RunOn    string
}

// lookup also describes a code that only a later release knows.
func lookup(code string) entry {
	if e, known := catalog[code]; known {
		return e
	}
	return entry{severity: Warning, perNode: true, command: "heartbeat status", runOn: "$node"}
}

func classify(p component.Problem, nodes ...string) Finding {
	e := lookup(p.Code)
	return Finding{Code: p.Code, Severity: e.severity, Subject: p.Args[e.subject], Args: p.Args, Nodes: nodes}
}

// Describe returns the finding for a problem of the node self.
func Describe(p component.Problem, self string) Finding {
	f := classify(p, self)
	f.describe(self)
	return f
}

// WithoutRaftLeader withdraws a reported command that reconfigures the voters, which only a Raft leader can do. The
// catalog's own command takes its place.
func (f Finding) WithoutRaftLeader(self string) Finding {
	if plainCommand.MatchString(f.Args["command"]) {
		f.Args = maps.Clone(f.Args)
		delete(f.Args, "command")
		f.describe(self)
	}
	return f
}

// Sort puts the worst findings first.
func Sort(findings []Finding) { slices.SortStableFunc(findings, compare) }

// key is equal for reports of the same problem.
func (f Finding) key() string {
	if lookup(f.Code).perNode {
		return fmt.Sprintf("%q %q", f.Code, f.Args)
	}
	return fmt.Sprintf("%q %q", f.Code, f.Subject)
}

func compare(a, b Finding) int {
	return cmp.Or(a.Severity.rank()-b.Severity.rank(), strings.Compare(a.Code, b.Code),
		strings.Compare(a.Subject, b.Subject), slices.Compare(a.Nodes, b.Nodes))
}

// describe fills in the texts for a reader on the node self.
func (f *Finding) describe(self string) {
	e := lookup(f.Code)
	value := func(name string) string {
		switch {
		case name == "nodes":
			return someOf(f.Nodes)
		case name == "node" && slices.Contains(f.Nodes, self):
			return self
		case name == "node":
			return f.Nodes[0]
		case name == "host":
			return f.Args["node"]
		}
		return f.Args[name]
	}
	f.Message, f.RunOn = strings.TrimSuffix(os.Expand(e.message, value), ": "), os.Expand(e.runOn, value)
	f.Command = os.Expand(e.command, func(name string) string { return shellWord(value(name)) })
	if plainCommand.MatchString(f.Args["command"]) {
		f.Command = f.Args["command"]
	}
	switch {
	case e.message == "":
		f.Message = fmt.Sprintf("%s on %s", strings.ReplaceAll(f.Code, "_", " "), someOf(f.Nodes))
		for _, name := range slices.Sorted(maps.Keys(f.Args)) {
			f.Message += fmt.Sprintf(", %s=%s", name, f.Args[name])
		}
	case e.derived && !slices.Contains(f.Nodes, self):
		f.Message += fmt.Sprintf(" (as seen by %s)", someOf(f.Nodes))
		f.RunOn = cmp.Or(f.RunOn, f.Nodes[0])
	}
}

func someOf(names []string) string {
	const shown = 4
	if len(names) > shown+1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return words.List(names)
}

var (
	plainWord = regexp.MustCompile(`^[\w.:@%+/-]+$`)
	// plainCommand is all that another node may suggest. Other commands can run programs.
	plainCommand = regexp.MustCompile(`^heartbeat lead voters( \w[\w.-]*)+$`)
)

// shellWord keeps a name that another node chose from becoming shell syntax or a flag when the command is pasted.
func shellWord(word string) string {
	prefix := ""
	if strings.HasPrefix(word, "-") {
		prefix = "-- "
	}
	if !plainWord.MatchString(word) {
		word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return prefix + word
}
