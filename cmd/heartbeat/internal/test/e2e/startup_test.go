//go:build unix

package e2e

import (
	"regexp"
	"strconv"
	"testing"
)

// Every agent initializes the packages of every command. If this fails, build the new table at its first use
// (sync.OnceValue, usertext.Pattern), or do without the new library.
func TestInitializersStayWithinTheirBudget(t *testing.T) {
	const budget = 900_000
	_, trace, status := heartbeat(t, []string{"GODEBUG=inittrace=1"}, "version")
	total := 0
	for _, line := range regexp.MustCompile(`(?m)^init .* (\d+) bytes, \d+ allocs$`).FindAllStringSubmatch(trace, -1) {
		size, _ := strconv.Atoi(line[1]) // the pattern admits only digits
		total += size
	}
	t.Logf("initializers allocate %d bytes", total)
	if status != 0 || total == 0 || total > budget {
		t.Errorf("exit status %d after allocating %d bytes, and the budget is %d:\n%s", status, total, budget, trace)
	}
}
