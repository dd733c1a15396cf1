package check

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/childproc"
	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

const (
	// maxOutput is how much a program may write: it is ended when it writes more.
	maxOutput = 64 << 10
	// grace is how long a program may take to end when it is asked to, and how long
	// others that it has started may hold its output open.
	grace = 100 * time.Millisecond
)

type runCheck struct{ *Check }

func (c runCheck) describe() traits {
	name := plaintext.Clean(strings.ToValidUTF8(filepath.Base(c.Run[0]), "\ufffd"))
	return traits{name: name, options: "every timeout pass fail strict", every: 10 * time.Second, timeout: 5 * time.Second}
}

func (c runCheck) probe(ctx context.Context) health.Outcome {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	out := &output{full: cancel}
	program := childproc.Command(ctx, grace, c.Run[0], c.Run[1:]...)
	program.Stdout, program.Stderr = out, out
	err := program.Run(ctx)
	if program.Process == nil { // it was not started
		if errors.Is(err, exec.ErrNotFound) {
			return failed("program not found")
		}
		return c.unreached(ctx, err)
	}
	_ = program.Kill() // mostly nothing is left

	found := health.Outcome{Grade: health.Failing, Detail: c.detail(out.text.String())}
	switch code := program.ProcessState.ExitCode(); {
	case out.tooMuch:
		return failed("output exceeds %d kB", maxOutput>>10)
	case ctx.Err() != nil:
		found.Text = "timed out after " + c.Timeout.String()
	case code < 0:
		found.Text = "terminated by " + program.ProcessState.String() // "signal: killed"
	case code == 1 && c.Strict:
		found.Text = "exit 1"
	default:
		found.Grade, found.Text = health.Grade(min(code, int(health.Failing))), fmt.Sprintf("exit %d", code)
	}
	return found
}

// output keeps what a program writes, up to a bound.
type output struct {
	text    bytes.Buffer
	tooMuch bool
	full    func()
}

func (o *output) Write(p []byte) (int, error) {
	if o.text.Len()+len(p) > maxOutput {
		o.tooMuch = true
		o.full()
		return 0, errors.New("too much")
	}
	return o.text.Write(p)
}
