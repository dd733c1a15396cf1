// Package envtest keeps a developer's environment out of tests.
package envtest

import (
	"os"
	"strings"
)

// ClearSettings unsets the HEARTBEAT_ variables, which would change results or lead a test to a real agent.
func ClearSettings() {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, "HEARTBEAT_") && name != "HEARTBEAT_SCREENSHOTS" {
			_ = os.Unsetenv(name) // the name is valid
		}
	}
}
