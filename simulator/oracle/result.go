package oracle

// RunResult is what one run came to. Its JSON names are stable: it travels from the process of the run to its
// parent and into result.json. Times named _s are in seconds and, unless said otherwise, count from time 0; null stands
// for never. Everything counts what happened from time 0 to the end of the run.
type RunResult struct {
	Seed  uint64 `json:"seed"`
	Nodes int    `json:"nodes"`
	// TraceHash identifies everything that the run recorded. If Exact is true, the same build, scenario and seed
	// give the same hash on the same architecture. Only virtual time has it.
	TraceHash string `json:"trace_hash,omitempty"`
	Exact     bool   `json:"exact,omitempty"`
	// End is when the run ended.
	End Number `json:"end_s"`
	// BrokenOff is the reason why the run was aborted. If it is set, the run's other measurements are incomplete.
	BrokenOff string `json:"broken_off,omitempty"`
	// Joined is the time from the first start until every node listed every other as alive.
	Joined Number `json:"joined_s"`
	// Verdicts counts how often one node (the observer) declared another (the subject) failed.
	Verdicts Verdicts `json:"verdicts"`
	// Faults says what each step of the timeline led to. A step that starts nodes counts as the repair of another.
	Faults []FaultResult `json:"faults,omitempty"`
	// NodeTime is the sum of the times that the nodes ran.
	NodeTime Number `json:"node_time_s,omitempty"`
	// Declared shows who declared whom failed, with a string for each observer and a character for each subject. The
	// character is the most serious of its verdicts: t for true, j for justified, b for a brief outage, f for a false
	// positive, and a period for none. It is omitted without verdicts, and for clusters of more than 32 nodes.
	Declared []string `json:"declared,omitempty"`
	// Withdrawals counts the early signal, on which service discovery withdraws traffic.
	Withdrawals Withdrawals `json:"withdrawals,omitzero"`
	// Partitions has one entry for each period in which running nodes had no path to each other.
	Partitions []Partition `json:"partitions,omitempty"`
	// Accusations counts how often a node itself found that another node did not respond. The observer is the accuser.
	Accusations Classes `json:"accusations"`
	// Refutations counts the incarnations with which nodes refuted suspicions.
	Refutations int `json:"refutations"`
	// Dissemination sums up how the suspicions spread.
	Dissemination Dissemination `json:"dissemination,omitzero"`
	// Suspicion is the one with the first false positive, or else the first verdict, or else the widest spread.
	Suspicion *Suspicion `json:"suspicion,omitempty"`
	// ViewChanges counts changes of a member's state in a node's view. A newly started process's first discovery of a
	// member does not count.
	ViewChanges Changes `json:"view_changes"`
	// ListChanges counts the view changes in which a member enters or leaves the list of live (alive or suspect)
	// members.
	ListChanges Changes `json:"list_changes"`
	// Crashes has one entry for each kill, in chronological order.
	Crashes []Crash `json:"crashes"`
	// Convergence describes how the views converged after the plan's last action.
	Convergence Convergence `json:"convergence"`
	// RunningAtEnd is the number of nodes running at the end of the run.
	RunningAtEnd int `json:"running_at_end"`
	// EndStates gives each node's final state as seen by the other running nodes. Nodes that all others saw as alive
	// are omitted.
	EndStates []EndState `json:"end_states"`
	// HeldFailed lists the nodes that each running node considered failed at the end of the run. Observers that
	// considered no node failed have no entry. It is omitted for clusters of more than 100 nodes.
	HeldFailed []HeldFailed `json:"held_failed,omitempty"`
	Load       Load         `json:"load"`
	// JoinLoad is the load from the first start until every node listed every other. Nodes count as running throughout.
	// Only virtual time has it, and only if the nodes have joined.
	JoinLoad *Load `json:"join_load,omitempty"`
	// SentByType divides the UDP bytes sent per node and second by message type. Only virtual time has it.
	SentByType []TypeRate `json:"sent_by_type,omitempty"`
	// Processes gives the resource usage of each process that ran during quiet periods of both the first and the last
	// third of the run. It is omitted for virtual time, where nodes are not processes.
	Processes []Process `json:"processes,omitempty"`
	// Services describes how long service discovery results were wrong. It is omitted if the scenario has no services.
	Services []Routed `json:"services,omitempty"`
	// Leads describes the leaders of each lead (a named lease). It is omitted if the scenario has no leader elections.
	Leads []Led `json:"leads,omitempty"`
	// Sessions describes how client sessions were released. It is omitted if the scenario has no sessions.
	Sessions *Released `json:"sessions,omitempty"`
	// Links compares the actual link faults with those that the nodes reported. It is omitted if there are neither, or
	// if the cluster has more than 32 nodes.
	Links *Links `json:"links,omitempty"`
	// CPU is the total CPU time of the run, or 0 if the engine did not report it.
	CPU Number `json:"cpu_s"`
	// Clock describes the accuracy of the measured times. It is omitted for virtual time, which is exact.
	Clock *Clock `json:"clock,omitempty"`
	// UnplannedPauses are the pauses of real agents that the scenario did not order, as on an overloaded machine.
	UnplannedPauses []UnplannedPause `json:"unplanned_pauses,omitempty"`
	// Heat is the heatmap.
	Heat Heat `json:"heat"`
	// Bands are this run's faults and node stops, for display with the heatmap. Other seeds pick other nodes.
	Bands []Band `json:"bands"`
	// Rejected counts the justified verdicts that took a rejecting link for a crash.
	Rejected int `json:"rejected,omitempty"`
	// FirstWrong is the first of Verdicts.Wrong.
	FirstWrong *WrongVerdict `json:"first_wrong,omitempty"`
	// Examples are the first false positives, at most 50.
	Examples []Example `json:"examples"`
}

// Classes count by class and by the standing of the observer.
type Classes struct {
	True         ByStanding `json:"true"`
	Justified    ByStanding `json:"justified"`
	FalseHealthy ByStanding `json:"false_about_healthy"`
	FalseFrozen  ByStanding `json:"false_about_frozen"`
}

// ByStanding counts by the standing of the observer.
type ByStanding struct {
	Healthy int `json:"healthy"`
	Frozen  int `json:"frozen"`
	CutOff  int `json:"cut_off"`
}

// Sum returns the count over all standings.
func (b ByStanding) Sum() int { return b.Healthy + b.Frozen + b.CutOff }

// False returns the number of false alarms.
func (c *Classes) False() int { return c.FalseHealthy.Sum() + c.FalseFrozen.Sum() }

// Sum returns the number of all.
func (c *Classes) Sum() int { return c.True.Sum() + c.Justified.Sum() + c.False() }

func (c *Classes) add(f finding) {
	b := [...]*ByStanding{True: &c.True, Justified: &c.Justified, FalseFrozen: &c.FalseFrozen, FalseHealthy: &c.FalseHealthy}[f.class]
	*[...]*int{StandsFrozen: &b.Frozen, StandsCutOff: &b.CutOff, StandsHealthy: &b.Healthy}[f.by]++
}

// Verdicts count verdicts: one each time that an observer comes to hold a subject failed.
type Verdicts struct {
	Classes
	// Late counts the true and justified verdicts that were reached after their cause had ended.
	Late int `json:"late"`
	// Brief counts the justified verdicts about members whose outage lasted no longer than the scenario's brief_outage.
	// They are not false positives, but an operator would not have wanted them.
	Brief int `json:"brief,omitempty"`
	// Wrong counts the verdicts on running nodes that were not cut off, paused or stopped for longer than brief_outage.
	Wrong int `json:"wrong,omitempty"`
	// FalseSubjects counts the nodes that were the subject of at least one false positive. FalseHealthySubjects counts
	// those that were the subject of one while healthy.
	FalseSubjects        int `json:"false_subjects"`
	FalseHealthySubjects int `json:"false_healthy_subjects"`
}

// Changes count changes of views.
type Changes struct {
	Total int `json:"total"`
	// MostByObserver is the largest number of changes in one node's view. WorstObserver is the first node with that
	// number, or empty if the number is 0.
	MostByObserver int    `json:"most_by_observer"`
	WorstObserver  string `json:"worst_observer,omitempty"`
	// MostAboutSubject is the largest number of changes about one node, summed over all views. WorstSubject is the
	// first node with that number.
	MostAboutSubject int    `json:"most_about_subject"`
	WorstSubject     string `json:"worst_subject,omitempty"`
}

// Convergence is about when views became right. A node's view is right when it lists, as alive or suspect, exactly
// the nodes that run.
type Convergence struct {
	// LastAction is the time of the plan's last action, or 0 if the plan has no actions.
	LastAction Number `json:"last_action_s"`
	// First is the time from the last action until the views of all running nodes were first correct.
	First Number `json:"first_s"`
	// Settled is the time from the last action until the views of all running nodes became correct for the rest of the
	// run.
	Settled Number `json:"settled_s"`
	// WrongAtEnd counts the pairs of a running observer and a node for which the observer's final view was wrong.
	WrongAtEnd int `json:"wrong_at_end"`
}

// EndState is how many of the other running nodes saw a node in which state in the end.
type EndState struct {
	Node    string `json:"node"`
	Alive   int    `json:"alive"`
	Suspect int    `json:"suspect"`
	Failed  int    `json:"failed"`
	Left    int    `json:"left"`
	// Unlisted counts observers that never learned of the node, or had removed it.
	Unlisted int `json:"unlisted"`
}

// HeldFailed is whom one node held failed in the end, in the order of the nodes.
type HeldFailed struct {
	Observer string   `json:"observer"`
	Failed   []string `json:"failed"`
}

// Clock says how exact the times of a run in real time are.
type Clock struct {
	// Skew is the largest measured difference between a node's clock and the clock that drove the timeline.
	Skew Number `json:"skew_s"`
	// Step is how far the timeline's clock was stepped during the run. A negative value is a step backward.
	Step Number `json:"step_s"`
	// Lag is the longest delay between an action's planned time and its effect. The oracle uses the time of the effect.
	Lag Number `json:"lag_s"`
}

// UnplannedPause is a period in which an agent did not run, by its own account.
type UnplannedPause struct {
	Node string `json:"node"`
	At   Number `json:"at_s"`
	For  Number `json:"for_s"`
}

// Example is one false alarm.
type Example struct {
	At Number `json:"at_s"`
	// Suspected is the start time of the suspicion that led to the verdict.
	Suspected Number `json:"suspected_s"`
	Observer  string `json:"observer"`
	Subject   string `json:"subject"`
	Class     string `json:"class"`
	// Reason is the observer's stated reason for the verdict.
	Reason string `json:"reason,omitempty"`
	// Cause and Evidence give the reason for programs, as the cause and its argument in a failed event do.
	Cause    string `json:"cause,omitempty"`
	Evidence string `json:"evidence,omitempty"`
}
