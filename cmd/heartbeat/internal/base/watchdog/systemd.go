package watchdog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"
)

// Messages of sd_notify(3).
const (
	Ready     = "READY=1"    // the start is complete
	Heartbeat = "WATCHDOG=1" // renews a watchdog

	extendPrefix = "EXTEND_TIMEOUT_USEC="
)

// Timeout returns the message that sets a watchdog's timeout, which is also the variable that tells a child about it.
func Timeout(d time.Duration) string { return fmt.Sprint("WATCHDOG_USEC=", d.Microseconds()) }

// SystemdTimeout returns this process's WatchdogSec, or 0 if it has none.
func SystemdTimeout() time.Duration {
	return watchdogInterval(os.Getenv("WATCHDOG_USEC"), os.Getenv("WATCHDOG_PID"), os.Getpid())
}

// watchdogInterval is 0 for the watchdog of another process, and for one that overflows a Duration.
func watchdogInterval(usec, pid string, self int) time.Duration {
	n, err := strconv.ParseInt(usec, 10, 64)
	if err != nil || n <= 0 || n > math.MaxInt64/int64(time.Microsecond) || pid != "" && pid != strconv.Itoa(self) {
		return 0
	}
	return time.Duration(n) * time.Microsecond
}

// Feed calls beat several times per timeout while all loops are healthy, until ctx ends.
func (w *Watchdog) Feed(ctx context.Context, timeout time.Duration, log zerolog.Logger, beat func()) {
	logged := ""
	w.Run(ctx, timeout/10, func(expired string) {
		if expired == "" {
			beat()
		} else if expired != logged {
			log.Error().Str("loop", expired).Msg("a working loop hangs; the service manager's watchdog will restart this process")
		}
		logged = expired
	})
}

// Socket receives a child's heartbeats as systemd would.
type Socket struct {
	// Env has the variables that tell the child where and how often to send them.
	Env []string

	dir  string
	conn *net.UnixConn
}

// Child is the state of a process that speaks sd_notify(3).
type Child struct {
	Starting *Loop // observed until the child is ready; the caller gives it the time for that
	Running  *Loop
	Timeout  time.Duration // between heartbeats
}

// notify handles one message. A heartbeat also ends the start, because not every program sends READY=1.
func (c Child) notify(message string) {
	var extension time.Duration
	for line := range strings.SplitSeq(message, "\n") {
		if line == Ready || line == Heartbeat {
			c.Starting.Stop()
			c.Running.Renew(c.Timeout)
		} else if text, ok := strings.CutPrefix(line, extendPrefix); ok {
			usec, _ := strconv.ParseUint(text, 10, 64) // 0 if it is no number
			extension = time.Duration(min(usec, math.MaxInt64/uint64(time.Microsecond))) * time.Microsecond
		}
	}
	c.Starting.extend(extension)
	c.Running.extend(extension)
}

// Listen applies a child's messages to its loops. Only this user and root can reach the socket.
func Listen(c Child) (*Socket, error) {
	const failed = "cannot create the socket for its heartbeats: %w; set TMPDIR to a writable directory with a short path"
	dir, err := os.MkdirTemp("", "heartbeat-")
	if err != nil {
		return nil, fmt.Errorf(failed, err)
	}
	path := filepath.Join(dir, "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return nil, fmt.Errorf(failed, errors.Join(err, os.Remove(dir)))
	}
	go func() {
		for message := make([]byte, 4096); ; {
			n, err := conn.Read(message)
			if err != nil {
				return
			}
			c.notify(string(message[:n]))
		}
	}()
	env := []string{"NOTIFY_SOCKET=" + path, Timeout(c.Timeout)}
	return &Socket{Env: env, dir: dir, conn: conn}, nil
}

// Close removes the socket.
func (s *Socket) Close() { _, _ = s.conn.Close(), os.RemoveAll(s.dir) }
