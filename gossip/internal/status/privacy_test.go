package status

import (
	"fmt"
	"strings"
	"testing"
)

func TestOlderNodesRevealNoSession(t *testing.T) {
	r := reported{Code: "release_backlog", Args: map[string]string{"pending": "1", "error": "user-42: exit status 1"}}
	if f := r.finding("n2"); strings.Contains(fmt.Sprint(f), "user-42") || f.Args["pending"] != "1" {
		t.Errorf("the finding is %+v", f)
	}
}
