package simulator

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
)

// job is what a child process gets on its standard input: one seed.
type job struct {
	Name   string   `json:"name"`
	Source string   `json:"source"`
	Set    []string `json:"set"`
	Seed   uint64   `json:"seed"`
	Extra  extra    `json:"extra,omitzero"`
	Trace  string   `json:"trace,omitempty"` // file to write the trace to

	Stretched   bool `json:"stretched,omitempty"`
	StopAtWrong bool `json:"stop_at_wrong,omitempty"`
}

// news is a line that a child writes: how far it is, or its end.
type news struct {
	Forming string            `json:"forming,omitempty"`
	Passed  float64           `json:"passed_s,omitempty"`
	Result  *oracle.RunResult `json:"result,omitempty"`
	Error   string            `json:"error,omitempty"`
}

// Child is the other side of Options.Child: it reads a job from in, plays it
// and writes what comes of it to out. It returns only errors of reading and
// writing; those of the run go to the parent.
func Child(ctx context.Context, in io.Reader, out io.Writer) error {
	var j job
	if err := json.NewDecoder(in).Decode(&j); err != nil {
		return fmt.Errorf("read the job: %w", err)
	}
	enc := json.NewEncoder(out)
	result, err := playJob(ctx, j, stageWriter{out}, func(at time.Duration) {
		_ = enc.Encode(news{Passed: at.Seconds()}) // a dead parent shows at the end
	})
	end := news{Result: &result}
	if err != nil {
		end = news{Error: err.Error()}
	}
	if err := enc.Encode(end); err != nil {
		return fmt.Errorf("report to the parent: %w", err)
	}
	return nil
}

// stageWriter writes news.Forming. It avoids encoding/json, whose first use draws from the run's seed.
type stageWriter struct{ out io.Writer }

// Forming implements engine.FormationObserver.
func (w stageWriter) Forming(stage string) { _, _ = fmt.Fprintf(w.out, "{\"forming\":%q}\n", stage) }

func playJob(ctx context.Context, j job, formation engine.FormationObserver, passed func(time.Duration)) (oracle.RunResult, error) {
	e, err := Parse(j.Name, []byte(j.Source), j.Set...)
	if err != nil {
		return oracle.RunResult{}, err
	}
	return playSeed(ctx, &virtual.Engine{Formation: formation}, e.withExtra(j.Extra).asTrial(j.Stretched, j.StopAtWrong), j, passed)
}

// hugeCluster is the size from which one run needs most of a machine's memory. Seeds then take turns.
const hugeCluster = 2000

// runtimeEnv tunes the stock Go runtime of a child. Its heap may grow a lot between collections, because it lives
// briefly, unless the member tables of all nodes fill the machine. Without joins their size is predictable.
func runtimeEnv(c scenario.Cluster) (env []string) {
	if c.Nodes < hugeCluster {
		env = append(env, "GOMAXPROCS=1") // its siblings have the other cores
	}
	switch n := int64(c.Nodes); {
	case n < 500:
		return append(env, "GOGC=400")
	case c.Join.Converged:
		return append(env, "GOGC=400", fmt.Sprint("GOMEMLIMIT=", 1<<30+620*n*n))
	}
	return append(env, "GOGC=75")
}

// spawn plays one seed in a child process.
func spawn(ctx context.Context, command, env []string, j job, progress seedProgress) (oracle.RunResult, error) {
	var none oracle.RunResult
	input, err := json.Marshal(j)
	if err != nil {
		return none, fmt.Errorf("encode the job: %w", err)
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdin = bytes.NewReader(input)
	complaints := &limitedWriter{limit: 64 << 10}
	cmd.Stderr = complaints
	out, err := cmd.StdoutPipe()
	if err != nil {
		return none, fmt.Errorf("seed %d: %w", j.Seed, err)
	}
	if err := cmd.Start(); err != nil {
		return none, fmt.Errorf("seed %d: cannot start its process: %w", j.Seed, err)
	}
	result, readErr := listen(out, progress)
	_, _ = io.Copy(io.Discard, out)
	waitErr := cmd.Wait()
	switch {
	case ctx.Err() != nil:
		return none, context.Cause(ctx)
	case result != nil:
		return *result, nil
	case waitErr != nil:
		return none, fmt.Errorf("seed %d: its process exited early: %w\n%s", j.Seed, waitErr, strings.TrimSpace(string(complaints.kept)))
	}
	return none, fmt.Errorf("seed %d: %w", j.Seed, readErr)
}

// maxNews bounds one line of a child: a result of a large run.
const maxNews = 256 << 20

func listen(out io.Reader, progress seedProgress) (*oracle.RunResult, error) {
	lines := bufio.NewScanner(out)
	lines.Buffer(make([]byte, 64<<10), maxNews)
	for lines.Scan() {
		var n news
		if err := json.Unmarshal(lines.Bytes(), &n); err != nil {
			return nil, fmt.Errorf("its process wrote unexpected output: %w", err)
		}
		switch {
		case n.Error != "":
			return nil, errors.New(n.Error)
		case n.Result != nil:
			return n.Result, nil
		case n.Forming != "":
			progress.forming(n.Forming)
		default:
			progress.passed(time.Duration(n.Passed * float64(time.Second)))
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("reading from its process: %w", err)
	}
	return nil, errors.New("its process exited without a result")
}

// limitedWriter keeps the beginning of what is written.
type limitedWriter struct {
	kept  []byte
	limit int
}

func (l *limitedWriter) Write(p []byte) (int, error) {
	l.kept = append(l.kept, p[:min(len(p), l.limit-len(l.kept))]...)
	return len(p), nil
}
