package link

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/internal/incident"
)

const (
	fast = time.Millisecond
	slow = 250 * time.Millisecond
)

func trips(count int, pattern ...time.Duration) []time.Duration { return slices.Repeat(pattern, count) }

func TestClassify(t *testing.T) {
	silence := trips(10, Lost)
	for name, c := range map[string]struct {
		test    Test
		want    State
		out, in bool
	}{
		"healthy":            {Test{Echoes: trips(10, fast), TCPTested: true, TCPWorks: true}, OK, false, false},
		"older release":      {Test{Echoes: silence, Pings: []time.Duration{Lost, fast}}, OK, false, false},
		"lossy":              {Test{Echoes: trips(50, fast, Lost, fast, fast), TCPTested: true}, Lossy, false, false},
		"crash in the test":  {Test{Echoes: slices.Concat(trips(50, fast), trips(150, Lost))}, OK, false, false},
		"slow":               {Test{Echoes: trips(40, 2*slow)}, Slow, false, false},
		"no TCP":             {Test{Echoes: trips(10, fast), TCPTested: true}, TCPBlocked, true, false},
		"slow, and no TCP":   {Test{Echoes: trips(40, 2*slow), TCPTested: true}, TCPBlocked, true, false},
		"crashed":            {Test{Echoes: silence, Refused: true}, NoAnswer, false, false},
		"another key":        {Test{Echoes: silence, TCPWorks: true, Failed: true}, NoAnswer, false, false},
		"deaf":               {Test{Echoes: silence, Failed: true, HeardFrom: true}, OneWay, true, false},
		"ours are lost":      {Test{Echoes: silence, Replied: true, HeardFrom: true}, OneWay, true, false},
		"theirs are lost":    {Test{Echoes: silence, Replied: true, HearsUs: true}, OneWay, false, true},
		"cut":                {Test{Echoes: silence, Replied: true}, Broken, true, true},
		"cut to an old peer": {Test{Echoes: silence, Relayed: true}, Broken, false, false},
		"nearly cut":         {Test{Echoes: silence, Replied: true, HearsUs: true, HeardFrom: true}, Lossy, false, false},
		"firewall":           {Test{Echoes: silence, Replied: true, HeardFrom: true, TCPWorks: true}, UDPBlocked, true, false},
	} {
		if o := Classify(c.test, slow); o.State != c.want || o.Out != c.out || o.In != c.in {
			t.Errorf("%s: %v out=%v in=%v, want %v out=%v in=%v", name, o.State, o.Out, o.In, c.want, c.out, c.in)
		}
	}
}

// One probe of 30 nodes has 870 tests, so these are more tests than in 100 probes.
func TestLossThreshold(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	lossy := func(tests int, loss float64) (count int) {
		for range tests {
			var echoes []time.Duration
			for round := 0; round == 0 || round < len(Rounds) && !Conclusive(echoes, slow); round++ {
				for range Rounds[round] {
					if echoes = append(echoes, fast); rng.Float64() < loss {
						echoes[len(echoes)-1] = Lost
					}
				}
			}
			if Classify(Test{Echoes: echoes}, slow).State == Lossy {
				count++
			}
		}
		return count
	}
	if got := lossy(100_000, 1-0.98*0.98); got > 0 {
		t.Errorf("%d links with 2%% loss in each direction are lossy", got)
	}
	if got := lossy(1000, 0.3); got < 950 {
		t.Errorf("only %d of 1000 links with 30%% loss are lossy", got)
	}
}

var now = time.Unix(1e9, 0)

// cluster has members n1 to n7. see gives the observation of each link.
func cluster(see func(from, to int) Observation, edit func([]Member)) []Member {
	members := make([]Member, 7)
	for i := range members {
		members[i] = Member{Name: fmt.Sprint("n", i+1), Reported: true}
		for j := range members {
			if o := see(i+1, j+1); i != j && o.State != 0 {
				o.Peer, o.Since, o.At = fmt.Sprint("n", j+1), now, now
				members[i].Links = append(members[i].Links, o)
			}
		}
	}
	if edit != nil {
		edit(members)
	}
	return members
}

// faults gives links that state if packets from one member to the other are affected.
func faults(s State, affected func(from, to int) bool) func(from, to int) Observation {
	return func(from, to int) Observation {
		if o := (Observation{State: s, Out: affected(from, to), In: affected(to, from), Loss: 0.18}); o.Out || o.In {
			return o
		}
		return Observation{State: OK}
	}
}

func TestConclude(t *testing.T) {
	healthy := faults(OK, func(int, int) bool { return false })
	toN7 := func(o Observation) func(from, to int) Observation {
		return func(from, to int) Observation {
			if to == 7 {
				return o
			}
			return Observation{State: OK}
		}
	}
	silent := func(m []Member) { m[6].Reported, m[6].Links = false, nil }
	for name, c := range map[string]struct {
		members []Member
		want    string
	}{
		"healthy": {cluster(healthy, nil), ""},
		"one link": {cluster(faults(OneWay, func(a, b int) bool { return a == 4 && b == 1 }), nil),
			"n4 n1 one-way: packets from n4 do not reach n1"},
		"many links": {cluster(faults(Lossy, func(a, b int) bool { return a <= 3 != (b <= 3) }), nil),
			"some members others 18% round-trip loss (12 pairs measured)"},
		"crashed":       {cluster(toN7(Observation{State: NoAnswer, Refused: true}), silent), "stopped n7"},
		"powered off":   {cluster(toN7(Observation{State: NoAnswer}), silent), "unreachable n7"},
		"older release": {cluster(healthy, silent), "no_report n7"},
		"failed since the last probe": {cluster(healthy, func(m []Member) { silent(m); m[6].Failed = true }),
			"unreachable n7"},
		"paused during the tests": {cluster(toN7(Observation{State: NoAnswer}), func(m []Member) { m[6].Links = nil }),
			"inconclusive n7"},
		"just started": {cluster(func(int, int) Observation { return Observation{} }, nil),
			"unmeasured n1,n2,n3,n4,n5,n6,n7"},
		"state of a later release": {cluster(func(int, int) Observation { return Observation{State: 99} }, nil),
			"unmeasured n1,n2,n3,n4,n5,n6,n7"},
		"recovered": {cluster(toN7(Observation{State: Broken}), func(m []Member) {
			for i := range m[6].Links {
				m[6].Links[i].At = now.Add(time.Second)
			}
		}), ""},
	} {
		d := Conclude(c.members, false)
		var rows []string
		for _, f := range d.Findings {
			rows = append(rows, f.From+" "+f.To+" "+f.Message)
		}
		for _, u := range d.Unknown {
			rows = append(rows, u.Reason+" "+strings.Join(u.Members, ","))
		}
		if got := strings.Join(rows, "; "); got != c.want || d.OK() != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestIncidentIsOneFinding(t *testing.T) {
	members := cluster(faults(UDPBlocked, func(a, b int) bool { return b == 7 && a != 1 }), nil) // n1's is outdated
	d := Conclude(members, false, incident.Incident{
		Kind: incident.UDPBlocked, Directed: true, FromLabel: All, ToLabel: "n7",
		From: []string{"n1", "n2", "n3", "n4", "n5", "n6"}, To: []string{"n7"},
	})
	const want = "UDP blocked, TCP works: check the firewall on n7 (5 pairs measured)"
	if len(d.Findings) != 1 || d.Findings[0].Message != want {
		t.Errorf("findings: %+v", d.Findings)
	}
	if slices.ContainsFunc(d.Pairs, func(p Pair) bool { return p.From+p.To == "n1n7" }) {
		t.Error("the matrix has evidence that the incident contradicts")
	}
}

func TestJudgeSeries(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		loss        float64
		expected    bool
		least, most int // lossy links of 1000
	}{{0.04, true, 0, 5}, {0.1, false, 0, 15}, {0.3, true, 998, 1000}, {0.3, false, 970, 1000}} {
		lossy := 0
		for range 1000 {
			var echoes []time.Duration
			for JudgeSeries(echoes, c.expected).State == 0 {
				echoes = append(echoes, fast)
				if rng.Float64() < c.loss {
					echoes[len(echoes)-1] = Lost
				}
			}
			if JudgeSeries(echoes, c.expected).State == Lossy {
				lossy++
			}
		}
		if lossy < c.least || lossy > c.most {
			t.Errorf("%+v: %d links are lossy", c, lossy)
		}
	}
}

// Whatever members report, each faulty link is in exactly one finding, and a missing report is never OK.
func TestConcludeRandomReports(t *testing.T) {
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		share, state := rng.Float64(), State(rng.IntN(10))
		members := cluster(func(int, int) Observation {
			if rng.Float64() > share {
				return Observation{State: State(rng.IntN(2))}
			}
			return Observation{State: state + State(rng.IntN(2)), Out: rng.IntN(2) == 0, In: rng.IntN(2) == 0}
		}, nil)
		missing := rng.IntN(2) == 0
		if missing {
			members[0].Reported, members[0].Links, members[0].Failed = false, nil, rng.IntN(2) == 0
		}
		d := Conclude(members, rng.IntN(2) == 0)
		faulty, grouped := map[[2]string]bool{}, 0
		for _, p := range d.Pairs {
			if p.State.Problem() {
				faulty[[2]string{min(p.From, p.To), max(p.From, p.To)}] = true
			}
		}
		for _, f := range d.Findings {
			grouped += f.Links
		}
		if grouped != len(faulty) || missing && d.OK() {
			t.Fatalf("seed %d: %d faulty links, %d in findings, OK is %v", seed, len(faulty), grouped, d.OK())
		}
	}
}

func TestHistogram(t *testing.T) {
	var h Histogram
	for i := range 5 * halveAt {
		if i%10 == 0 {
			h.Add(Lost)
		} else {
			h.Add(time.Duration(1+i%997) * 100 * time.Microsecond)
		}
	}
	if loss := float64(h.Lost) / float64(h.Probes); h.Probes > halveAt || loss < 0.099 || loss > 0.101 {
		t.Errorf("%d of %d probes lost", h.Lost, h.Probes)
	}
	for share, want := range map[float64]float64{0.5: 0.050, 0.99: 0.099} {
		if got := h.Quantile(share).Seconds(); got < want*0.9 || got > want*1.1 {
			t.Errorf("quantile %v is %v s, want %v s", share, got, want)
		}
	}
}

func TestRetestOfALossyLink(t *testing.T) {
	for name, c := range map[string]struct {
		echoes []time.Duration
		lossy  bool
	}{
		"a clean first round":        {trips(Rounds[0], fast), false},
		"two clean rounds":           {trips(Rounds[0]+Rounds[1], fast), false},
		"a slow link without loss":   {trips(Rounds[0], 2*slow), false},
		"a silent link is not lossy": {trips(Rounds[0], Lost), false},
		"a loss in the first round":  {append(trips(Rounds[0]-1, fast), Lost), true},
		"a quarter is lost":          {trips(Rounds[0], fast, fast, fast, Lost), true},
	} {
		if got := StillLossy(c.echoes); got != c.lossy {
			t.Errorf("%s: StillLossy is %v", name, got)
		}
	}
}
