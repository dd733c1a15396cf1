//go:build unix

package releaser

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/runners/eventhook"
	"heartbeat/gossip/httpapi"
)

// Only an answer with the release's ID and epoch acknowledges it.
func TestStreamFailsWhatIsNotAnswered(t *testing.T) {
	for script, want := range map[string]string{
		`cat >/dev/null`: "answered nothing",
		`read -r line`:   "it exited",
		`read -r line; echo '{"id":"a","epoch":2}'`:                   "it exited",
		`read -r line; echo '{"id":"a","epoch":1,"error":"no"}'; cat`: `"a": no`,
		`read -r line; echo '{"id":"a","epoch":1,"error":""}'; cat`:   `"a": empty error`,
		`read -r line; printf '{"id":"a","epoch":1}'`:                 "<nil>",
	} {
		limit := time.Minute
		if want == "answered nothing" {
			limit = 50 * time.Millisecond
		}
		results := make(chan error, 1)
		s := &stream{
			command: eventhook.Command{Program: "sh", Args: []string{"-c", script}, Limit: limit},
			input:   make(chan httpapi.PendingRelease, 1),
			finish:  func(_ httpapi.PendingRelease, err error) { results <- err },
			note:    func(string, ...any) {},
		}
		s.input <- httpapi.PendingRelease{ID: "a", Epoch: 1}
		ctx, stop := context.WithCancel(t.Context())
		go func() {
			if got := fmt.Sprint(<-results); !strings.Contains(got, want) {
				t.Errorf("%s: the result is %s, want %s", script, got, want)
			}
			stop()
		}()
		s.run(ctx)
	}
}

func TestStreamReportsAProgramThatCannotStart(t *testing.T) {
	p := &process{stream: &stream{command: eventhook.Command{Program: "/no/such/program", Limit: time.Minute}}}
	if err := p.run(t.Context()); err == nil || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("got %v", err)
	}
}
