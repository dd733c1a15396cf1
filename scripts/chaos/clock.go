//go:build linux

package main

import (
	"bytes"
	"debug/elf"
	"debug/gosym"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Linux has one wall clock for all namespaces, and a static binary ignores LD_PRELOAD. A host therefore gets a clock of
// its own through its own copy of the binary: time.Now adds a constant to the kernel's seconds, and the harness changes
// that constant in the file and in the running processes. Monotonic clocks are not affected, as when a clock is set.

// epochConstant is the number of seconds from 1885, where time.Time counts from, to 1970.
const epochConstant = 2682288000

// kindClock records that the wall clock of Host is about to be off by the duration in Text.
const kindClock = "clock"

// clockFaults is empty where the constant is not one word of an instruction.
func clockFaults() []fault {
	if runtime.GOARCH != "amd64" {
		return nil
	}
	return []fault{
		{"clock-step", func(c *cluster, r *rand.Rand) (string, func()) {
			h, by := c.target(r, c.hosts), clockError(c, r)*oneOf[time.Duration](r, 1, -1)
			h.setClock(by)
			time.Sleep(*lease)
			h.setClock(-by)
			return fmt.Sprint(h, " to ", by, ", then to ", -by), func() { h.setClock(0) }
		}},
		{"clock-at-boot", func(c *cluster, r *rand.Rand) (string, func()) {
			h, by := c.target(r, c.killable()), clockError(c, r)*oneOf[time.Duration](r, 1, -1, -1)
			if c.victim != nil { // its task runner then asks for runs that were executed and forgotten
				by = -3 * time.Minute
			}
			powerOn := powerOff(h)
			h.setClock(by)
			powerOn()
			return fmt.Sprint(h, " by ", by), func() { h.setClock(0) }
		}},
	}
}

// clockError is seconds, more than the voters' memory of the tasks workload's runs, or more than any timeout.
func clockError(c *cluster, r *rand.Rand) time.Duration {
	if c.victim != nil {
		return oneOf(r, 3*time.Minute, 35*time.Minute)
	}
	return oneOf(r, 2*time.Second, 3*time.Minute, 35*time.Minute)
}

func (h *host) setClock(by time.Duration) {
	record(event{Kind: kindClock, Host: h.name, Text: by.String()})
	h.mu.Lock()
	defer h.mu.Unlock()
	must(shiftClock(h.program, by, h.Processes))
}

// shiftClock sets the clock of a Go program's future processes, and of those among running that execute it.
func shiftClock(path string, by time.Duration, running func() []int) error {
	image, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	offset, address, err := findEpochConstant()
	if err != nil {
		return fmt.Errorf("cannot set the clock of %s: %w", *program, err)
	}
	word := binary.LittleEndian.AppendUint32(nil, uint32(epochConstant+by/time.Second))
	copy(image[offset:], word)
	if err := errors.Join(os.WriteFile(path+".new", image, 0o755), os.Rename(path+".new", path)); err != nil {
		return err
	}
	for _, pid := range running() {
		runs := func() bool {
			exe, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
			return strings.TrimSuffix(exe, " (deleted)") == path
		}
		// The file stays with the program that it was opened for, so a later exec cannot redirect the write.
		memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_WRONLY, 0)
		if err == nil && runs() {
			_, err = memory.WriteAt(word, address)
		}
		memory.Close()
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && runs() {
			return fmt.Errorf("cannot set the clock of a running process: %w", err)
		}
	}
	return nil
}

// findEpochConstant returns where time.Now has the constant, in the tested binary's file and in its memory.
func findEpochConstant() (offset, address int64, err error) {
	file, err := elf.Open(*program)
	if err != nil {
		return 0, 0, err
	}
	defer file.Close()
	text, lines := file.Section(".text"), file.Section(".gopclntab")
	if file.Type != elf.ET_EXEC || text == nil || lines == nil {
		return 0, 0, errors.New("it is not a Go program with fixed addresses; use `make build`")
	}
	data, err := lines.Data()
	if err != nil {
		return 0, 0, err
	}
	table, err := gosym.NewTable(nil, gosym.NewLineTable(data, text.Addr))
	if err != nil {
		return 0, 0, err
	}
	f := table.LookupFunc("time.Now")
	if f == nil {
		return 0, 0, errors.New("it has no function time.Now")
	}
	code, word := make([]byte, f.End-f.Entry), binary.LittleEndian.AppendUint32(nil, epochConstant)
	if _, err := text.ReadAt(code, int64(f.Entry-text.Addr)); err != nil {
		return 0, 0, err
	}
	if bytes.Count(code, word) != 1 {
		return 0, 0, errors.New("this version of Go compiles time.Now differently; update scripts/chaos/clock.go")
	}
	address = int64(f.Entry) + int64(bytes.Index(code, word))
	return address - int64(text.Addr) + int64(text.Offset), address, nil
}

// skew is a period in which one host's wall clock was wrong.
type skew struct{ from, to, by time.Duration }

// skews returns those periods. Each includes the time that it takes to set a clock back.
func (h history) skews() (all []skew) {
	open := map[string]int{}
	for _, e := range h.of(kindClock) {
		if i, ok := open[e.Host]; ok {
			all[i].to = e.At + 5*time.Second
			delete(open, e.Host)
		}
		if by, _ := time.ParseDuration(e.Text); by != 0 {
			open[e.Host], all = len(all), append(all, skew{e.At, forever, by})
		}
	}
	return all
}

func skewedBetween(skews []skew, from, to time.Duration) bool {
	return slices.ContainsFunc(skews, func(s skew) bool { return s.from <= to && from <= s.to })
}

// onRunClock converts a time of the machine's wall clock. A pause between reading the two clocks would shift the
// result, so it reads them until there was none.
func onRunClock(wall time.Time, runClock func() time.Duration) time.Duration {
	for {
		before, age, after := runClock(), time.Since(wall.Round(0)), runClock()
		if after-before < time.Millisecond {
			return before - age
		}
	}
}
