// Package childproc starts child processes that exit with their parent: further copies of this program, and users'
// commands.
package childproc
