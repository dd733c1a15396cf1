//go:build system

package e2e

import (
	"bufio"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// timedLine is a line of a program's output, and when it arrived.
type timedLine struct {
	at   time.Time
	text string
}

// followIn runs a program in a namespace until the test ends. It returns a function that lists its output so far.
func followIn(t *testing.T, namespace string, args ...string) func() []timedLine {
	cmd := exec.Command("ip", append([]string{"netns", "exec", namespace}, args...)...)
	output, err := cmd.StdoutPipe()
	if err == nil {
		cmd.Stderr = cmd.Stdout
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	var mu sync.Mutex
	var lines []timedLine
	go func() {
		for scanner := bufio.NewScanner(output); scanner.Scan(); {
			mu.Lock()
			lines = append(lines, timedLine{time.Now(), scanner.Text()})
			mu.Unlock()
		}
	}()
	return func() []timedLine {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(lines)
	}
}

// watchMoves returns a function that lists the times at which a client learned of a new host for an address.
func watchMoves(t *testing.T, namespace, address string) func() []time.Time {
	lines := followIn(t, namespace, "ip", "monitor", "neigh")
	shell(t, "", "ip -n "+namespace+" neigh flush to "+address) // so that the first host is reported too
	return func() (moves []time.Time) {
		last := ""
		for _, line := range lines() {
			_, rest, resolved := strings.Cut(line.text, " lladdr ")
			if !resolved || !strings.HasPrefix(line.text, address+" ") {
				continue
			}
			hardware, _, _ := strings.Cut(rest, " ")
			if last != "" && hardware != last {
				moves = append(moves, line.at)
			}
			last = hardware
		}
		return moves
	}
}

// clientRequest is one HTTP request, as its client saw it.
type clientRequest struct {
	began     time.Time
	connected time.Time // zero if it never did
	result    string    // the status code, a space and the error
}

// startRequests sends 50 requests per second from a namespace, each on a new connection and without a retry. It returns
// a function that lists those that have ended.
func startRequests(t *testing.T, namespace, url string) func() []clientRequest {
	lines := followIn(t, namespace, "curl", "--noproxy", "*", "--silent", "--output", "/dev/null", "--rate", "50/s",
		"--max-time", "5", "--header", "Connection: close",
		"--write-out", `%{stderr}%{time_total}s|%{time_connect}s|%{http_code} %{errormsg}\n`, url+"?[1-1000000]")
	return func() (requests []clientRequest) {
		for _, line := range lines() {
			totalText, rest, _ := strings.Cut(line.text, "|")
			connectText, result, _ := strings.Cut(rest, "|")
			total, err := time.ParseDuration(totalText)
			connect, connectErr := time.ParseDuration(connectText)
			if err != nil || connectErr != nil {
				t.Fatalf("curl printed %q", line.text)
			}
			r := clientRequest{began: line.at.Add(-total), result: result}
			if connect > 0 {
				r.connected = r.began.Add(connect)
			}
			requests = append(requests, r)
		}
		return requests
	}
}
