package health

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

var start = time.Date(2026, 3, 1, 11, 0, 0, 0, time.UTC)

// outcomes by a letter: p passes, w warns, f fails, r is refused.
var outcomes = map[rune]Outcome{
	'p': {Grade: Passing, Text: "200"}, 'w': {Grade: Warning, Text: "exit 1"}, 'f': {Grade: Failing, Text: "503"},
	'r': {Grade: Failing, Certain: true, Text: "connection refused"},
}

// run plays outcomes, one each 2 s, and writes the state after each: . for none yet.
func run(c *Check, script string) string {
	var states strings.Builder
	for i, o := range script {
		c.Add(start.Add(time.Duration(i)*2*time.Second), outcomes[o])
		grade, known := c.Grade()
		if !known {
			states.WriteByte('.')
			continue
		}
		states.WriteByte("PWF"[grade])
	}
	return states.String()
}

func TestThresholds(t *testing.T) {
	for _, c := range []struct{ script, states, reason string }{
		{"pppp", ".PPP", ""},
		{"fffpp", "..FFP", ""},
		{"pfpfpfpfff", ".........F", "http: 503, 3 times"}, // neither was true twice, or three times, in a row
		{"ppffpffpfff", ".PPPPPPPPPF", "http: 503, 3 times"},
		{"ppr", ".PF", "http: connection refused"},
		{"r", "F", "http: connection refused"},
		{"pprpfpp", ".PFFFFP", ""},
		{"ppwwf", ".PPPW", "http: 503"}, // three in a row were not well
		{"ppwwfpp", ".PPPWWP", ""},
		{"ppwww", ".PPPW", "http: exit 1, 3 times"},
		{"ppwwwffpff", ".PPPWWWWWW", "http: exit 1, 3 times"},
		{"ppwwwfff", ".PPPWWWF", "http: 503, 3 times"},
		{"fffwp", "..FFP", ""},
		{"wwwpp", ".WWWP", ""},
	} {
		check := New("http", 2, 3)
		if got := run(check, c.script); got != c.states {
			t.Errorf("%s: %s, want %s", c.script, got, c.states)
		}
		if c.reason != "" && check.Reason() != c.reason {
			t.Errorf("%s: reason %q, want %q", c.script, check.Reason(), c.reason)
		}
	}
}

// What comes and goes has to pass more often each time, and is trusted again after a
// while.
func TestFlapping(t *testing.T) {
	c, now := New("http", 2, 1), start
	until := func(o rune, want Grade) (n int) {
		for ; ; n++ {
			if grade, known := c.Grade(); known && grade == want {
				return n
			}
			if n > 1000 {
				t.Fatalf("it never becomes %d", want)
			}
			now = now.Add(time.Second)
			c.Add(now, outcomes[o])
		}
	}
	until('p', Passing)
	var passes []int
	for range 8 {
		until('f', Failing)
		passes = append(passes, until('p', Passing))
	}
	if got := fmt.Sprint(passes); got != "[2 4 8 16 32 64 64 64]" {
		t.Errorf("it takes %s passes", got)
	}
	until('f', Failing)
	if !strings.HasSuffix(c.Reason(), "(flapping: 64 passes needed)") {
		t.Errorf("the reason is %q", c.Reason())
	}
	now = now.Add(time.Hour)
	if n := until('p', Passing); n != 2 {
		t.Errorf("after a quiet hour it takes %d passes", n)
	}
}

// Whatever a check finds, its state follows enough outcomes in a row, and no others.
func TestStateFollowsRows(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		pass, fail := 1+random.IntN(5), 1+random.IntN(5)
		c := New(strings.Repeat("é", random.IntN(80)), pass, fail)
		fails, usable := 0, 0
		for i := range 500 {
			before, known := c.Grade()
			o := outcomes[rune("ppwff"[random.IntN(5)])]
			o.Detail = strings.Repeat("ü", random.IntN(100))
			changed := c.Add(start.Add(time.Duration(i)*time.Minute), o)
			if o.Grade == Failing {
				fails, usable = fails+1, 0
			} else {
				fails, usable = 0, usable+1
			}
			now, decided := c.Grade()
			switch {
			case changed != (now != before || decided != known):
				t.Fatalf("seed %d: a change is told as %v", seed, changed)
			case decided && fails >= fail && now != Failing:
				t.Fatalf("seed %d: %d failures in a row, and it is %d", seed, fails, now)
			case changed && now == Failing && fails < fail, changed && known && before == Failing && usable < pass:
				t.Fatalf("seed %d: from %d to %d after %d failures, %d others", seed, before, now, fails, usable)
			case !utf8.ValidString(c.Reason()) || len(c.Reason()) > MaxReason || decided && (now == Passing) != (c.Reason() == ""):
				t.Fatalf("seed %d: %d because of %q", seed, now, c.Reason())
			}
		}
	}
}
