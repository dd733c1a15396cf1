package services

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// machine is a node and what runs on its machine, in the time of a test.
type machine struct {
	begin time.Time
	mu    sync.Mutex
	found map[string]health.Outcome // by the address of a check; the zero Outcome passes
	slow  map[string]time.Duration  // how long a look takes
	looks []time.Duration           // when each has begun
	told  []string
	full  atomic.Bool // the node refuses all changes
}

func (m *machine) look(ctx context.Context, c check.Check) health.Outcome {
	m.mu.Lock()
	m.looks = append(m.looks, time.Since(m.begin))
	found, slow := m.found[c.TCP], m.slow[c.TCP]
	m.mu.Unlock()
	time.Sleep(slow)
	return found
}

func (m *machine) set(address string, o health.Outcome) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.found[address] = o
}

func (m *machine) PostService(s gossip.Service) error {
	line := s.Name + " " + s.State.String()
	if s.Reason != "" {
		line += ": " + s.Reason
	}
	if !s.Until.IsZero() {
		line += " until " + s.Until.Sub(m.begin).Round(time.Second).String()
	}
	return errors.Join(m.record(line), s.Validate())
}

func (m *machine) ClearService(id string) error         { return m.record(id + " gone") }
func (m *machine) DrainServices(gossip.NodeDrain) error { return m.record("* drained") }
func (m *machine) UndrainServices() error               { return m.record("* undrained") }
func (m *machine) FailedMembers() []string              { return []string{"n4"} }

func (m *machine) record(line string) error {
	if m.full.Load() || line == "oversized starting" {
		return gossip.ErrServiceLimit
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.told = append(m.told, line)
	return nil
}

func (m *machine) AwaitBoard(ctx context.Context) ([]string, error) {
	time.Sleep(500 * time.Millisecond)
	return []string{"n3"}, errors.New("n3 is silent")
}

// seen returns when looks have begun since the last call; from now on one at the
// address h takes as long as it says.
func (m *machine) seen(slow time.Duration) []time.Duration {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	looks := m.looks
	m.looks, m.slow["h"] = nil, slow
	slices.Sort(looks)
	return looks
}

// heard returns what was told since the last call, sorted by service.
func (m *machine) heard() string {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	slices.SortStableFunc(m.told, func(a, b string) int { // services do not wait for each other
		nameA, _, _ := strings.Cut(a, " ")
		nameB, _, _ := strings.Cut(b, " ")
		return strings.Compare(nameA, nameB)
	})
	told := strings.Join(m.told, "; ")
	m.told = nil
	return told
}

// run has the services of a machine run for a test, which takes no real time.
func run(t *testing.T, f func(t *testing.T, m *machine, start func(Kept) (s *Services, stop func() Kept))) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := &machine{begin: time.Now(), found: map[string]health.Outcome{}, slow: map[string]time.Duration{}}
		f(t, m, func(before Kept) (*Services, func() Kept) {
			s := New(m, noDisk{}, zerolog.Nop(), Options{
				Boot: "today", DNSTTL: time.Second, Networks: []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")},
			})
			s.look = m.look
			s.Restore(before)
			ctx, cancel := context.WithCancel(t.Context())
			var work sync.WaitGroup
			work.Go(func() { s.Run(ctx) })
			stop := sync.OnceValue(func() Kept {
				cancel()
				work.Wait()
				kept, _ := s.Snapshot()
				return kept
			})
			t.Cleanup(func() { stop() })
			return s, stop
		})
	})
}

type noDisk struct{}

func (noDisk) Schedule()                   {}
func (noDisk) Flush(context.Context) error { return nil }

func tcp(name, address string) Definition {
	d := newDefinition()
	d.Name, d.Port = name, 1
	d.Checks = []check.Check{{TCP: address, Every: 2 * time.Second, Timeout: time.Second}}
	return d
}

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

var (
	refused = health.Outcome{Grade: health.Failing, Certain: true, Text: "connection refused"}
	broken  = health.Outcome{Grade: health.Failing, Text: "503"}
)

func TestLifeOfAService(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		s, _ := start(Kept{})
		s.Load(Files{Services: []Definition{tcp("web", "a"), tcp("db", "b")}}, true)
		m.set("b", refused)
		time.Sleep(firstLook)
		expect(t, "while one has not decided", m.heard(), "")
		time.Sleep(2 * time.Second)
		expect(t, "when both have", m.heard(), "db failing: tcp: connection refused; web passing")
		m.set("a", broken)
		time.Sleep(4 * time.Second)
		expect(t, "after two failures", m.heard(), "")
		time.Sleep(2 * time.Second)
		expect(t, "after three", m.heard(), "web failing: tcp: 503, 3 times")
		m.set("a", refused)
		time.Sleep(time.Hour)
		expect(t, "another reason is no news", m.heard(), "")

		// What is the same goes on; what is new in a file keeps its state until its checks have decided.
		changed := tcp("web", "c")
		for _, want := range []bool{true, false} {
			if got, err := s.Reload(Files{Services: []Definition{changed}}); got != want || err != nil {
				t.Errorf("Reload returned %v, %v; want %v", got, err, want)
			}
		}
		expect(t, "another file", m.heard(), "db gone")
		time.Sleep(4 * time.Second)
		expect(t, "its check passes", m.heard(), "web passing")
		s.Load(Files{Services: []Definition{changed, tcp("new", "d")}}, true)
		expect(t, "a new one", m.heard(), "new starting")
	})
}

func TestDrain(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		s, stop := start(Kept{})
		s.Load(Files{Services: []Definition{tcp("web", "a"), tcp("db", "b")}}, true)
		time.Sleep(10 * time.Second)
		m.heard()
		began := time.Now()
		answer, err := s.Drain(t.Context(), "web", httpapi.Drain{For: time.Minute, Wait: true, Message: "deploy\x1b[2J"})
		if took := time.Since(began); took != 2500*time.Millisecond {
			t.Errorf("the drain took %v, want half a second for the others and two for balancers", took)
		}
		if fmt.Sprint(answer.Services, answer.Silent, answer.Unreachable, answer.WaitedMS, answer.DNSWaitedMS, err) != "[web] [n3] [n4] 500 1000 <nil>" {
			t.Errorf("%+v, %v", answer, err)
		}
		expect(t, "drained", m.heard(), "web draining: deploy\ufffd[2J until 1m10s")
		m.set("a", refused)
		time.Sleep(30 * time.Second)
		expect(t, "it fails meanwhile", m.heard(), "")

		// It goes on after a restart, and ends by itself.
		s, _ = start(stop())
		s.Load(Files{Services: []Definition{tcp("web", "a"), tcp("db", "b")}}, true)
		expect(t, "restarted", m.heard(), "db passing; web draining: deploy\ufffd[2J until 1m10s")
		time.Sleep(time.Minute)
		expect(t, "over", m.heard(), "web failing: tcp: connection refused")

		if _, err := s.Drain(t.Context(), "", httpapi.Drain{}); err != nil {
			t.Error(err)
		}
		expect(t, "all", m.heard(), "* drained")
		if names, err := s.Undrain(t.Context(), "db"); fmt.Sprint(names, err) != "[db] <nil>" {
			t.Error(names, err)
		}
		if names, err := s.Undrain(t.Context(), ""); fmt.Sprint(names, err) != "[web] <nil>" {
			t.Error(names, err)
		}
		expect(t, "undrained", m.heard(), "* undrained; web draining; web failing: tcp: connection refused")
		if _, err := s.Drain(t.Context(), "wbe", httpapi.Drain{}); err == nil {
			t.Error("a service that is not there is drained")
		}
	})
}

func TestBeats(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		s, stop := start(Kept{})
		if err := s.Beat(t.Context(), "backup", 0, nil); err == nil {
			t.Error("a first beat without every")
		}
		if err := s.Beat(t.Context(), "backup", 25*time.Hour, map[string]string{"a": "b"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(24 * time.Hour)
		if err := s.Beat(t.Context(), "backup", 0, nil); err != nil {
			t.Fatal(err)
		}
		expect(t, "two beats", m.heard(), "backup passing until 25h0m0s; backup passing until 49h0m0s")
		s, _ = start(stop())
		expect(t, "restarted", m.heard(), "backup passing until 49h0m0s")
		time.Sleep(25*time.Hour + time.Second)
		expect(t, "none in time", m.heard(), "backup failing: ttl: no beat within 25h")
		if err := s.Beat(t.Context(), "backup", time.Minute, nil); err != nil {
			t.Fatal(err)
		}
		for range 100 { // often: nobody else is told of each
			time.Sleep(30 * time.Second)
			if err := s.Beat(t.Context(), "backup", 0, nil); err != nil {
				t.Fatal(err)
			}
		}
		expect(t, "it is back", m.heard(), "backup passing")
		if err := s.Remove(t.Context(), "backup"); err != nil {
			t.Error(err)
		}
		expect(t, "removed", m.heard(), "backup gone")
	})
}

// An agent that starts anew moves no traffic, but a machine that does has to prove itself.
func TestRestartKeepsStates(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		s, stop := start(Kept{})
		m.set("b", broken)
		s.Load(Files{Services: []Definition{tcp("web", "a"), tcp("db", "b")}}, true)
		if err := s.Register(t.Context(), httpapi.ServiceRegistration{Name: "api", Port: 80, Checks: []httpapi.ServiceCheck{{TCP: "localhost:1"}}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		m.heard()
		kept := stop()
		s, stop = start(kept)
		s.Load(Files{Services: []Definition{tcp("web", "a")}}, false) // db's file has a fault for now
		s.Load(Files{Services: []Definition{tcp("web", "a"), tcp("db", "b")}}, true)
		expect(t, "restarted", m.heard(), "api passing; db failing: tcp: 503, 3 times; web passing")
		time.Sleep(time.Minute)
		expect(t, "the same is found", m.heard(), "")
		kept = stop()
		kept.Boot = "yesterday"
		s, _ = start(kept)
		slow := tcp("slow", "a")
		slow.Pass = 10
		s.Load(Files{Services: []Definition{tcp("web", "a"), slow}}, true)
		time.Sleep(firstWords - time.Millisecond)
		expect(t, "another start of the machine", m.heard(), "")
		time.Sleep(time.Millisecond)
		expect(t, "at last", m.heard(), "api passing; slow starting; web passing")
	})
}

func TestRegister(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		s, _ := start(Kept{})
		s.Load(Files{Services: []Definition{tcp("web", "a")}}, true)
		time.Sleep(firstWords)
		weight := 0
		for want, r := range map[string]httpapi.ServiceRegistration{
			"":                                   {Name: "api", Weight: &weight, Checks: []httpapi.ServiceCheck{{HTTP: "http://[::1]:80/", Every: "1 min"}, {GRPC: "198.51.100.7:80"}}},
			"defined in a file":                  {Name: "web"},
			`"a b"`:                              {Name: "a b"},
			"port: 70000 is out of range":        {Name: "x", Port: 70000},
			"check 1: a check needs":             {Name: "x", Checks: []httpapi.ServiceCheck{{}}},
			"is not an address of this node":     {Name: "x", Checks: []httpapi.ServiceCheck{{TCP: "192.0.2.1:80"}}}, // refused before anything could connect
			`"db.example" is not an address of`:  {Name: "x", Checks: []httpapi.ServiceCheck{{HTTP: "http://db.example/"}}},
			`"127.0.0.1.example" is not an addr`: {Name: "x", Checks: []httpapi.ServiceCheck{{HTTP: "http://127.0.0.1.example/"}}},
		} {
			if err := s.Register(t.Context(), r); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
		if err := s.Remove(t.Context(), "web"); err == nil {
			t.Error("a service of a file is removed")
		}
		if got := s.own["api"].Definition; got.Weight != 0 || got.Pass != 2 || got.Checks[0].Every != time.Minute {
			t.Errorf("%+v", got)
		}
		for i := range gossip.MaxServices {
			if err := s.Register(t.Context(), httpapi.ServiceRegistration{Name: fmt.Sprint("s", i)}); (err == nil) != (i < gossip.MaxServices-2) {
				t.Errorf("service %d: %v", i, err)
			}
		}
	})
}

// Checks that begin together do not stay together, each runs as often as it should, and
// never twice at a time.
func TestSchedule(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		s, _ := start(Kept{})
		var list []Definition
		for i := range 30 {
			d := tcp(fmt.Sprint("s", i), "a")
			d.Checks[0].Every, d.Checks[0].Timeout = time.Minute, time.Minute
			list = append(list, d)
		}
		s.Load(Files{Services: list}, true)
		time.Sleep(firstLook)
		if n := len(m.seen(0)); n != 30 {
			t.Errorf("%d of 30 checks have run at once", n)
		}
		time.Sleep(2*time.Minute - firstLook)
		m.seen(0)
		time.Sleep(time.Minute)
		if looks := m.seen(time.Hour); len(looks) != 30 || looks[29]-looks[0] < 15*time.Second {
			t.Errorf("looks at %v", looks)
		}

		hangs := tcp("hangs", "h") // for longer than its timeout: the system cannot end it
		s.Load(Files{Services: []Definition{hangs}}, true)
		time.Sleep(time.Second)
		m.heard()
		m.seen(time.Hour)
		time.Sleep(50 * time.Minute)
		expect(t, "it hangs", m.heard(), "hangs failing: tcp: timed out after 1s and cannot be killed, 3 times")
		if looks := m.seen(0); len(looks) > 0 {
			t.Errorf("it runs again at %v", looks)
		}
		time.Sleep(time.Hour)
	})
}

// A node without services does nothing; if it did not wait, time would stand still here.
func TestIdle(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		start(Kept{})
		time.Sleep(time.Hour)
		expect(t, "nothing to tell", m.heard(), "")
	})
}

func TestMetrics(t *testing.T) {
	run(t, func(t *testing.T, m *machine, start func(Kept) (*Services, func() Kept)) {
		s, _ := start(Kept{})
		d := tcp("web", "a")
		d.Checks = append(d.Checks, check.Check{TCP: "b", Every: time.Second, Timeout: time.Second})
		m.set("b", broken)
		m.slow["a"], m.slow["b"] = 250*time.Millisecond, time.Millisecond
		s.Load(Files{Services: []Definition{d}}, true)
		time.Sleep(2 * time.Second)
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(s)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, f := range families {
			for _, metric := range f.Metric {
				got = append(got, fmt.Sprint(f.GetName(), " ", metric.Label[0].GetValue(), " ", metric.Label[1].GetValue(), " ", metric.Gauge.GetValue()))
			}
		}
		expect(t, "metrics", strings.Join(got, "\n"), "heartbeat_check_passing tcp web 1\nheartbeat_check_passing tcp-2 web 0\nheartbeat_check_seconds tcp web 0.25\nheartbeat_check_seconds tcp-2 web 0.001"+
			"\nheartbeat_check_warning tcp web 0\nheartbeat_check_warning tcp-2 web 0")
	})
}
