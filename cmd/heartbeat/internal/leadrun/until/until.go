// Package until tells programs that run under a lead when its lease ends, and lets them report state in the kernel
// that would outlive them. Both go through memory that `lead run` shares: there is nothing to read too late, to clean
// up, or to wait for, whoever is stopped or killed.
package until

// Variable is the environment variable that tells a program where Open finds the memory.
const Variable = "HEARTBEAT_LEAD_UNTIL"
