package agent

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/base/control"
	"heartbeat/cmd/heartbeat/internal/base/watchdog"
)

// notifier tells the service manager about the agent's state, as sd_notify(3)
// describes it: datagrams of NAME=value lines to the socket that NOTIFY_SOCKET
// names. Without one it does nothing. Safe for concurrent use.
type notifier struct {
	address string // of the socket; "": nobody wants to know
	log     zerolog.Logger
	// watchdog is how often the service manager wants a sign of life; 0: never.
	watchdog time.Duration
	failing  atomic.Bool // the last message did not arrive, and that was logged
}

// newNotifier reads NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID.
func newNotifier(log zerolog.Logger) *notifier {
	n := &notifier{log: log}
	address := os.Getenv("NOTIFY_SOCKET")
	if address == "" {
		return n
	}
	if !strings.HasPrefix(address, "/") && !strings.HasPrefix(address, "@") {
		log.Warn().Str("socket", address).Msg("the service manager's socket type is not supported, so it gets no status")
		return n
	}
	n.address = address
	n.watchdog = watchdog.SystemdTimeout()
	return n
}

// send hands lines over and says whether they have arrived. The log tells of the
// first of several failures: without its signs of life a service manager may end
// the agent.
func (n *notifier) send(lines ...string) bool {
	if n.address == "" {
		return true
	}
	err := control.Notify(n.address, strings.Join(lines, "\n"))
	switch failed := err != nil; {
	case failed == n.failing.Swap(failed):
	case failed:
		n.log.Warn().Err(err).Msg("cannot notify the service manager; retrying")
	default:
		n.log.Info().Msg("notifying the service manager works again")
	}
	return err == nil
}

// ready says that the agent is up, also again: that ends a reload, and tells a
// service manager that had missed it.
func (n *notifier) ready(status string) bool { return n.send("READY=1", "STATUS="+status) }
func (n *notifier) stopping()                { n.send("STOPPING=1", "STATUS=leaving") }
func (n *notifier) alive()                   { n.send(watchdog.Heartbeat) }

// reloading begins a reload, which ready ends.
func (n *notifier) reloading() {
	now, err := monotonicMicros()
	if err != nil {
		n.log.Debug().Err(err).Msg("cannot read the monotonic clock: the service manager is not notified of the reload")
		return
	}
	n.send("RELOADING=1", fmt.Sprintf("MONOTONIC_USEC=%d", now), "STATUS=reloading")
}
