package releaser

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/childproc"
	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/runners/eventhook"
	"heartbeat/gossip/httpapi"
)

const (
	// A program that exits is restarted after restartFirst, and twice as late each time that it has answered nothing.
	restartFirst = time.Second
	restartMost  = 30 * time.Second
	stopGrace    = 5 * time.Second
	maxLine      = 64 << 10
)

// stream runs a program that reads one release per line and answers each with a line that has its id and epoch, and an
// error if it failed. Answers may come in any order.
type stream struct {
	command eventhook.Command
	input   chan httpapi.PendingRelease
	finish  func(httpapi.PendingRelease, error)
	note    func(format string, args ...any)
}

func (s *stream) run(ctx context.Context) {
	for delay := restartFirst; ; delay = min(2*delay, restartMost) {
		p := &process{stream: s, sent: map[httpapi.ReleaseKey]sentLine{}}
		err := fmt.Errorf("%s: %w", s.command.Program, p.run(ctx))
		for _, line := range p.sent {
			s.finish(line.release, err)
		}
		if p.answered > 0 {
			delay = restartFirst
		}
		if ctx.Err() == nil {
			s.note("%v; restarting it in %v", err, delay)
		}
		if wait.For(ctx, delay); ctx.Err() != nil {
			return // the claims on what is left in input run out
		}
	}
}

// process is one run of the program.
type process struct {
	*stream

	mu       sync.Mutex
	sent     map[httpapi.ReleaseKey]sentLine // and not answered
	lines    int                             // written
	answered int                             // the highest line number that was
	progress time.Time                       // of the last answer, or of the first line after it
	partial  []byte                          // of the output's current line
	noted    time.Time
}

type sentLine struct {
	release httpapi.PendingRelease
	number  int
	at      time.Time
}

// run returns why the program has ended.
func (p *process) run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	stdin, toProgram, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd := childproc.Command(ctx, stopGrace, p.command.Program, p.command.Args...)
	cmd.Env = append(os.Environ(), p.command.Env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, p, p.command.Stderr
	var helpers sync.WaitGroup
	helpers.Go(func() { p.feed(ctx, toProgram) })
	helpers.Go(func() { stop(p.watch(ctx)) })
	err = cmp.Or(cmd.Run(ctx), errors.New("it exited, but a streaming releaser must keep reading"))
	stop(err)
	if cmd.Process != nil {
		_ = cmd.Kill() // its children, which would run beside the next program
	}
	_, _ = stdin.Close(), toProgram.Close()
	helpers.Wait()
	_, _ = p.Write([]byte("\n")) // its last answer may lack the line end
	return err
}

func (p *process) feed(ctx context.Context, to io.Writer) {
	buffer := bufio.NewWriterSize(to, 64<<10)
	lines := json.NewEncoder(buffer)
	lines.SetEscapeHTML(false)
	for {
		select {
		case release := <-p.input:
			p.mu.Lock()
			now := time.Now()
			if p.lines++; len(p.sent) == 0 {
				p.progress = now
			}
			p.sent[release.Key()] = sentLine{release, p.lines, now}
			p.mu.Unlock()
			if lines.Encode(release) != nil || len(p.input) == 0 && buffer.Flush() != nil {
				return // the program has ended
			}
		case <-ctx.Done():
			return
		}
	}
}

// watch enforces the time limit. A line that waits behind others is not late, as long as the program answers those.
func (p *process) watch(ctx context.Context) error {
	limit := p.command.Limit
	for ; ctx.Err() == nil; wait.For(ctx, min(limit/4, time.Second)) {
		p.mu.Lock()
		stuck := len(p.sent) > 0 && time.Since(p.progress) > limit
		for key, line := range p.sent {
			if line.number < p.answered && time.Since(line.at) > limit {
				delete(p.sent, key)
				p.finish(line.release, fmt.Errorf("%s did not answer within %v", p.command.Program, limit))
			}
		}
		p.mu.Unlock()
		if stuck {
			return fmt.Errorf("it answered nothing for %v (does it flush its output after each line?)", limit)
		}
	}
	return nil
}

// Write takes the program's standard output.
func (p *process) Write(output []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for piece := range bytes.Lines(output) {
		p.partial = append(p.partial, piece[:min(len(piece), maxLine-len(p.partial))]...)
		if piece[len(piece)-1] == '\n' {
			p.answer(bytes.TrimSpace(bytes.TrimPrefix(p.partial, []byte("\ufeff"))))
			p.partial = p.partial[:0]
		}
	}
	return len(output), nil
}

func (p *process) answer(text []byte) {
	var answer struct {
		httpapi.ReleaseKey
		Error *string `json:"error"` // even an empty one is a failure: many exceptions have no message
	}
	err := json.Unmarshal(text, &answer)
	key := answer.ReleaseKey
	line, expected := p.sent[key]
	if err != nil || !expected {
		if len(text) > 0 && time.Since(p.noted) > time.Second {
			p.noted = time.Now()
			p.note(`ignoring output of %s that is not {"id": ..., "epoch": ...} of a release in progress: %.200q`, p.command.Program, text)
		}
		return
	}
	delete(p.sent, key)
	p.answered, p.progress = max(p.answered, line.number), time.Now()
	if answer.Error != nil {
		err = fmt.Errorf("%s for session %q: %s", p.command.Program, key.ID, cmp.Or(*answer.Error, "empty error"))
	}
	p.finish(line.release, err)
}
