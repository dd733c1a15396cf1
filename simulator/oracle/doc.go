// Package oracle compares the nodes' views with what really happened, and computes the metrics of a run.
//
// A [Judge] follows one run. It receives, in order of time, each change of each node's view, each accusation, and the
// traffic. From the run's plan it knows which nodes ran, which were paused, and which could reach each other; the
// engine acts on the same [scenario.Truth]. So it can classify each verdict as true, justified (there was no path) or a
// false positive. Its output is a [RunResult].
//
// [Evaluate] checks the results of all runs against the scenario's expectations. [Summarize] aggregates them, with
// confidence intervals. [Compare] tests which differences between two sets of runs are significant.
//
// docs/reference/results.md has the definitions and formulas. The package imports no engine and no report, and does no
// I/O. A Judge is not safe for concurrent use; everything else is.
package oracle
