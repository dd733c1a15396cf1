//go:build linux

// Bench-lookups measures service lookups per second of server CPU time: DNS against unbound with the same records as
// local data, and HTTP against a bare net/http server that returns the same bytes. It exits 1 if a target is missed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/miekg/dns"
)

var (
	program  = flag.String("heartbeat", "bin/heartbeat", "the `binary` to measure")
	duration = flag.Duration("duration", 300*time.Millisecond, "length of one measurement")
	rounds   = flag.Int("rounds", 15, "pairs of measurements per row; the pair with the median ratio is shown")
	clients  = flag.Int("clients", 16, "concurrent clients, each with one request in flight")
	bareFile = flag.String("serve", "", "internal: be the bare HTTP server for this `file`")
)

const (
	host      = "127.35.3.1"
	agentDNS  = host + ":8600"
	peerDNS   = host + ":8601"
	agentHTTP = host + ":8680"
	peerHTTP  = host + ":8681"
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	if *bareFile != "" {
		log.Fatal(serveBare(*bareFile))
	}
	if *rounds < 1 || *clients < 1 || *duration <= 0 {
		log.Fatal("-rounds, -clients and -duration must be positive")
	}
	fmt.Println("Lookups per CPU second of the server\nlookup  instances  heartbeat       peer  ratio  (min-max)    target")
	if err := errors.Join(run(5), run(100)); err != nil {
		log.Fatal(err)
	}
}

func serveBare(path string) error {
	body, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	length := fmt.Sprint(len(body))
	return http.ListenAndServe(peerHTTP, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Length", length)
		_, _ = w.Write(body)
	}))
}

func run(instances int) error {
	s := new(servers)
	defer s.stop()
	if err := s.startAll(context.Background(), instances); err != nil {
		return err
	}
	var failed error
	for _, kind := range []uint16{dns.TypeA, dns.TypeSRV} {
		failed = errors.Join(failed, compare(dns.TypeToString[kind], instances, 0.43,
			load{s.PID("agent"), "udp", agentDNS, dnsClient(kind, instances)},
			load{s.PID("unbound"), "udp", peerDNS, dnsClient(kind, instances)}))
	}
	return errors.Join(failed, compare("HTTP", instances, 0.35,
		load{s.PID("agent"), "tcp", agentHTTP, httpClient(instances)}, load{s.PID("bare"), "tcp", peerHTTP, httpClient(instances)}))
}

// compare alternates between the servers, so that both see the same background load. Each target is half of the
// published ratio, which is far outside the noise.
func compare(name string, instances int, target float64, ours, peer load) error {
	var pairs [][]float64 // ratio, ours, peer
	for range *rounds {
		a, errA := ours.measure()
		b, errB := peer.measure()
		if err := errors.Join(errA, errB); err != nil {
			return fmt.Errorf("%s at %d instances: %w", name, instances, err)
		}
		pairs = append(pairs, []float64{a / b, a, b})
	}
	slices.SortFunc(pairs, slices.Compare)
	median := pairs[(len(pairs)-1)/2]
	fmt.Printf("%-6s  %9d  %9.0f  %9.0f  %5.2f  (%.2f-%.2f)  %.2f\n",
		name, instances, median[1], median[2], median[0], pairs[0][0], pairs[len(pairs)-1][0], target)
	if median[0] < target {
		return fmt.Errorf("%s at %d instances misses its target", name, instances)
	}
	return nil
}
