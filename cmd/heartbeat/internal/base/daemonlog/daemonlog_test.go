package daemonlog

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
)

// pausedOutput stands for a terminal after Ctrl-S: it takes nothing until it is
// resumed.
type pausedOutput struct {
	resumed chan struct{}
	bytes.Buffer
}

func (p *pausedOutput) Write(line []byte) (int, error) {
	<-p.resumed
	return p.Buffer.Write(line)
}

func TestAPausedOutputHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &pausedOutput{resumed: make(chan struct{})}
		w := New(out)
		const lines = waiting + 10
		for range lines {
			fmt.Fprintln(w, "line") // would deadlock the bubble if it waited
		}
		close(out.resumed)
		synctest.Wait()
		w.Close()
		kept := strings.Count(out.String(), "line\n")
		_, note, noted := strings.Cut(out.String(), `"lines":`)
		count, _, _ := strings.Cut(note, ",")
		dropped, err := strconv.Atoi(count)
		if !noted || err != nil || kept+dropped != lines || dropped == 0 {
			t.Errorf("%d lines were kept and %q reported as dropped, of %d", kept, count, lines)
		}
	})
}

func TestAnOutputThatHangsDoesNotKeepTheProcessFromEnding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &pausedOutput{resumed: make(chan struct{})}
		w := New(out)
		fmt.Fprintln(w, "line")
		synctest.Wait()
		w.Close()
		close(out.resumed) // the bubble waits for the goroutine
	})
}

// disk takes so many bytes and then fails, as a full one does.
type disk struct {
	bytes.Buffer
	free int
}

func (d *disk) Write(p []byte) (int, error) {
	if len(p) > d.free {
		n, _ := d.Buffer.Write(p[:d.free])
		d.free = 0
		return n, errors.New("no space left on device")
	}
	d.free -= len(p)
	return d.Buffer.Write(p)
}

func TestAFullDiskThatGetsRoomAgain(t *testing.T) {
	for name, wrap := range map[string]func(*disk) *output{
		"json":    func(d *disk) *output { return newOutput(d) },
		"console": func(d *disk) *output { return newOutput(zerolog.ConsoleWriter{Out: d, NoColor: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			d := &disk{free: 1 << 10}
			o := wrap(d)
			pass := func(message string) { o.pass([]byte(`{"level":"info","message":"` + message + `"}` + "\n")) }
			pass("one")
			d.free = 5
			pass("torn")
			pass("lost")
			d.free = 1 << 10
			pass("two")
			pass("three")
			got := strings.Split(d.String(), "\n")
			if len(got) != 6 || !strings.Contains(got[0], "one") || len(got[1]) != 5 || !strings.Contains(got[3], "two") || !strings.Contains(got[4], "three") {
				t.Fatalf("the disk holds %q", got)
			}
			if note := got[2]; !strings.Contains(note, "lines of the log were lost: no space left on device") || !strings.ContainsAny(note, "2") {
				t.Errorf("what was lost is told by %q, want 2 lines and the cause", note)
			}
		})
	}
}
