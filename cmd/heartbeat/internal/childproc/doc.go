// Package childproc says how this program starts others, so that they end with it: more of itself, and what its users want to be run.
package childproc
