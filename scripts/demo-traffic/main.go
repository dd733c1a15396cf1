//go:build unix

// Demo-traffic shows that requests keep succeeding while servers are removed. It runs web servers with their agents and
// a load balancer on loopback addresses, configured as in docs/traffic.md, and sends 50 requests per second. It then
// kills and drains servers or, with -story agent, disrupts the balancer's own agent. It exits 1 if requests fail for
// longer than allowed, or if a running server gets none.
package main

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

var (
	program  = flag.String("heartbeat", "bin/heartbeat", "the program")
	balancer = flag.String("balancer", "haproxy", "haproxy, nginx, or nginx-file for one that reads its servers from a file")
	manual   = flag.String("manual", "docs/traffic.md", "where the balancer's configuration stands")
	network  = flag.String("network", "127.30.0.", "the first three numbers of the addresses that are used")
	story    = flag.String("story", "servers", "who is in trouble: servers, or the agent beside the balancer, which takes Linux and a network namespace")
	cutOff   = flag.Duration("cut-off", 20*time.Second, "for how long that agent is cut off, twice")
	serve    = flag.String("serve", "", "be one of the web servers, at this address")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	play := map[string]func(context.Context) error{"servers": serversGo, "agent": agentInTrouble}[*story]
	switch {
	case *serve != "":
		fail(server(ctx))
	case play == nil:
		fail(fmt.Errorf("there is no -story %s", *story))
	default:
		fail(play(ctx))
	}
}

func fail(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo-traffic:", err)
		os.Exit(1)
	}
}

// server answers with its address until ctx ends, and then what has been asked already.
func server(ctx context.Context) error {
	web := http.Server{Addr: *serve, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, *serve) })}
	ended := make(chan error, 1)
	go func() { ended <- web.ListenAndServe() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return web.Shutdown(context.WithoutCancel(ctx))
	}
}
