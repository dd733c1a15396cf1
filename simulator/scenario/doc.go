// Package scenario parses and validates scenario files, which describe a cluster, a network, faults and expectations.
//
// A scenario is a YAML file, read strictly by [Parse]. Everything that is wrong with it is reported
// at once, each error with its line. [Scenario.Resolve] turns it, for one seed, into a [Plan]: a list of
// actions on concrete nodes at concrete times. An engine carries these actions out; the oracle derives from
// the very same actions, through [Truth], which nodes run and which links work at every moment. So the two
// cannot disagree about what happened.
//
// Times in a timeline count from time 0: the moment at which every node lists every other as alive, plus
// cluster.warmup. What happens before is the join.
//
// The package knows no engine and does no I/O except for reading scenario files. Nothing in it keeps a
// goroutine. Parsed scenarios and plans may be read concurrently; a [Truth] has one owner.
package scenario
