// Package agentsim tests docs/reference/guarantees.md on whole agents in virtual time, under overlapping faults. It has
// only test files, and needs Linux and the runtime of simulator/cmd/overlay. See docs/dev/agent-simulation.md.
//
//   - plan: a seed becomes a plan of workloads and faults.
//   - search: each plan runs in a child process, and a failing one is shrunk.
//   - world, host, process, faults: the simulated cluster.
//   - checks: the guarantees and their deadlines.
//   - truth: the ground truth that decides when a check applies.
//   - members with verdicts, state with services, leads with leadrules, sessions, keys: the workloads and their checks.
//   - operator, operatorplan, actions, machine: the plans in which an operator runs the real commands.
//   - judge, advice, hooks: their checks of status, of its advice and of hooks.
package agentsim
