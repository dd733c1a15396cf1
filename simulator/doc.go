// Package simulator runs fault scenarios on clusters of real nodes, and checks each node's view against what really
// happened.
//
// A scenario (package scenario) describes a cluster, a timeline of faults, and expectations. An engine runs it once for
// each seed: package virtual with real nodes on an in-memory network in virtual time, and packages netns and compose
// with real agents. Package oracle judges each run, and [Run] combines the runs in a result.Result.
//
// In a test:
//
//	exp, err := simulator.Parse("my.yaml", text)
//	...
//	res, err := simulator.Run(ctx, exp, simulator.Options{T: t})
//	...
//	if !res.Holds() { ... }
package simulator
