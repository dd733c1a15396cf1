// Command probe makes HTTP requests from inside a container that has no other
// program: a list as JSON on standard input, the outcomes as JSON on standard
// output.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"
)

type request struct{ Method, URL, Token string }

type outcome struct {
	Status int
	Error  string
}

func main() {
	silent := flag.Bool("silent", false, "expect that the network drops the requests, and wait only 3 s")
	flag.Parse()
	var requests []request
	if err := json.NewDecoder(os.Stdin).Decode(&requests); err != nil {
		fmt.Fprintln(os.Stderr, "probe:", err)
		os.Exit(2)
	}
	send := sendInTurn
	if *silent {
		send = sendAtOnce
	}
	if err := json.NewEncoder(os.Stdout).Encode(send(requests)); err != nil {
		os.Exit(2)
	}
}

// sendInTurn gives outcomes that do not depend on the probe's speed, which can stall for seconds on a busy machine. A
// server closes a new connection that is silent for 5 s, but keeps a used one for minutes. So the first request to each
// server only opens the connection that the others use.
func sendInTurn(requests []request) (outcomes []outcome) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	connected := map[string]bool{}
	for _, r := range requests {
		if u, err := url.Parse(r.URL); err == nil && !connected[u.Host] {
			request{Method: http.MethodGet, URL: "http://" + u.Host + "/healthz"}.send(ctx)
			connected[u.Host] = true
		}
		outcomes = append(outcomes, r.send(ctx))
	}
	return outcomes
}

func sendAtOnce(requests []request) []outcome {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	outcomes := make([]outcome, len(requests))
	var all sync.WaitGroup
	for i, r := range requests {
		all.Go(func() { outcomes[i] = r.send(ctx) })
	}
	all.Wait()
	return outcomes
}

func (r request) send(ctx context.Context) outcome {
	req, err := http.NewRequestWithContext(ctx, r.Method, r.URL, strings.NewReader("{}"))
	if err != nil {
		return outcome{Error: err.Error()}
	}
	req.Header.Set("Content-Type", "application/json")
	if r.Token != "" {
		req.Header.Set("Authorization", "Bearer "+r.Token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return outcome{Error: err.Error()}
	}
	defer resp.Body.Close()
	if resp.ContentLength > 0 { // a stream has no end
		_, _ = io.Copy(io.Discard, resp.Body) // keeps the connection
	}
	return outcome{Status: resp.StatusCode}
}
