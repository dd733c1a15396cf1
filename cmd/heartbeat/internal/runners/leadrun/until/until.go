// Package until gives programs that run under a lead the end of its lease, and lets them report kernel state that would
// outlive them. Both use memory shared with `lead run`, so a paused or killed process leaves no stale messages, needs
// no cleanup and blocks no other process.
package until

// Variable is the environment variable that tells a program where Open finds the memory.
const Variable = "HEARTBEAT_LEAD_UNTIL"
