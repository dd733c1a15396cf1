package cron

import (
	"archive/zip"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func mustParse(t *testing.T, expression string) Schedule {
	t.Helper()
	s, err := Parse(expression)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func at(t *testing.T, zone, instant string) time.Time {
	t.Helper()
	location, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := time.Parse(time.RFC3339, instant)
	if err != nil {
		t.Fatal(err)
	}
	return parsed.In(location)
}

func TestNext(t *testing.T) {
	const berlin, spring, fall = "Europe/Berlin", "2026-03-28T23:30:00Z", "2026-10-24T23:50:00Z"
	const june = "2026-06-01T00:00:00Z" // a Monday
	for _, c := range []struct{ expression, zone, from, want string }{
		{"0 2 1-7 * */7", "UTC", june, "06-07 02:00, 07-05 02:00, 08-02 02:00"},
		{"0 2 */10 * 1", "UTC", june, "06-01 02:00, 08-31 02:00, 09-21 02:00"},
		{"0 2 1-31/10 * 1", "UTC", june, "06-01 02:00, 06-08 02:00, 06-11 02:00"},
		{"0 */24 * * *", "UTC", june, "06-02 00:00, 06-03 00:00, 06-04 00:00"},
		{"*/90 1 * * *", "UTC", june, "06-01 01:00, 06-02 01:00, 06-03 01:00"},
		{"15 1,2 * * *", berlin, spring, "03-29 01:15, 03-29 03:15, 03-30 01:15"},
		{"15 2,3 * * *", berlin, spring, "03-29 03:00, 03-29 03:15, 03-30 02:15"},
		{"15 */2 * * *", berlin, spring, "03-29 04:15, 03-29 06:15, 03-29 08:15"},
		{"15 2,3 * * *", berlin, fall, "10-25 02:15, 10-25 03:15, 10-26 02:15"},
		{"15 */2 * * *", berlin, fall, "10-25 02:15, 10-25 02:15, 10-25 04:15"},
		{"@daily", "America/Santiago", "2026-09-05T12:00:00Z", "09-06 01:00, 09-07 00:00, 09-08 00:00"},
		{"@daily", "America/Havana", "2026-10-31T12:00:00Z", "11-01 00:00, 11-02 00:00, 11-03 00:00"},
		{"@daily", "Pacific/Apia", "2011-12-29T12:00:00Z", "12-31 00:00, 01-01 00:00, 01-02 00:00"},
		{"@daily", berlin, "2040-12-30T12:00:00Z", "12-31 00:00, 01-01 00:00, 01-02 00:00"},
		{"0 0 29 2 */7", berlin, "2088-03-01T00:00:00Z", "02-29 00:00, 02-29 00:00, 02-29 00:00"},
		// Forms beyond cron's.
		{"0 0 2 ? * MON", "UTC", june, "06-01 02:00, 06-08 02:00, 06-15 02:00"},
		{"0 2 2 * ?", "UTC", june, "06-02 02:00, 07-02 02:00, 08-02 02:00"},
		{"5/30 23-0 * * *", "UTC", june, "06-01 00:05, 06-01 00:35, 06-01 23:05"},
		{"\t00  02 * June Sat-Sun ", "UTC", june, "06-06 02:00, 06-07 02:00, 06-13 02:00"},
	} {
		s, run := mustParse(t, c.expression), at(t, c.zone, c.from)
		var runs []string
		for range 3 {
			run = s.Next(run)
			runs = append(runs, run.Format("01-02 15:04"))
		}
		if got := strings.Join(runs, ", "); got != c.want {
			t.Errorf("%s in %s: got %s, want %s", c.expression, c.zone, got, c.want)
		}
	}
}

var refused = map[string]string{
	"0 2 * * ? *": "AWS", "0 9 ? * MON-FRI *": "AWS", "0 2 * * * 2027": "AWS", "cron(0 2 * * ? *)": "AWS",
	"rate(5 minutes)": "AWS", "0 0 2 * * ? *": "Quartz", "0 0 2 ? * 2-6": "Quartz", "0 2 L * *": "Quartz",
	"0 2 15W * *": "Quartz", "0 2 * * FRI#3": "Quartz", "H 2 * * *": "Jenkins", "H/15 * * * *": "Jenkins",
	"0~30 2 * * *": "cronie", "daily": "systemd", "Mon *-*-* 02:00:00": "systemd", "@reboot": "systemd unit",
	"@every 5m": "same times", "@often": "not one of", "CRON_TZ=UTC 0 2 * * *": "key timezone",
	"0 2 * * * /bin/backup": "the command", "0 2 * * * root backup": "the command", "@daily backup": "the command",
	"": "five fields", "0 2 * *": "five fields", "0 24 * * *": "hour", "0 0 0 * *": "day of the month",
	"*/0 * * * *": "step", "0 0 * * 8": "day of the week", ", * * * *": "empty", "1-2-3 * * * *": "minute",
	strings.Repeat("1,", 600) + "1 * * * *": "limit",
}

func TestRefusalsNameTheCause(t *testing.T) {
	for expression, want := range refused {
		if _, err := Parse(expression); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want %q", expression, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for expression := range refused {
		f.Add(expression)
	}
	f.Add("*/7 5/15 22-2 1,15 jan-mar 7-2/3")
	f.Fuzz(func(t *testing.T, expression string) {
		from := time.Unix(1e9, 0)
		if s, err := Parse(expression); err == nil {
			if next := s.Next(from); !next.IsZero() && !next.After(from) {
				t.Errorf("%q runs at %v", expression, next)
			}
		}
	})
}

// model is a random expression with its meaning. It shares no code with Parse and Next.
type model struct {
	words  [5]string
	values [5][60]bool
}

// randomModel mostly includes the fields of near, so that runs fall around that time.
func randomModel(r *rand.Rand, near time.Time) (m model) {
	wanted := [5]int{near.Minute(), near.Hour(), near.Day(), int(near.Month()), int(near.Weekday())}
	for f, bounds := range [5][2]int{{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 7}} {
		low, high := bounds[0], bounds[1]
		var items []string
		for range 1 + r.IntN(2) {
			first, last, step := wanted[f], wanted[f], 1
			switch r.IntN(7) {
			case 0:
				first, last, items = low, high, append(items, "*")
			case 1:
				first, last, step = low, high, 1+r.IntN(high+3)
				items = append(items, fmt.Sprint("*/", step))
			case 2, 3:
				first, last, step = low+r.IntN(first-low+1), last+r.IntN(high-last+1), 1+r.IntN(3)
				items = append(items, fmt.Sprintf("%d-%d/%d", first, last, step))
			default:
				items = append(items, fmt.Sprint(first))
			}
			for n := first; n <= last; n += step {
				m.values[f][n] = true
			}
		}
		m.words[f] = strings.Join(items, ",")
	}
	m.values[4][0] = m.values[4][0] || m.values[4][7]
	return m
}

func (m *model) matches(wall int64) bool {
	t := time.Unix(wall, 0).UTC()
	if !m.values[0][t.Minute()] || !m.values[1][t.Hour()] || !m.values[3][t.Month()] {
		return false
	}
	if m.words[2][0] == '*' || m.words[4][0] == '*' {
		return m.values[2][t.Day()] && m.values[4][t.Weekday()]
	}
	return m.values[2][t.Day()] || m.values[4][t.Weekday()]
}

// runs watches the clock minute by minute, as cron does.
func (m *model) runs(from, to time.Time) (runs []int64) {
	fixed := m.words[0][0] != '*' && m.words[1][0] != '*'
	owed := map[int64]bool{}
	var latest int64 // the highest reading of the clock
	for t := from; t.Before(to); t = t.Add(time.Minute) {
		_, offset := t.Zone()
		now, wall := t.Unix(), t.Unix()+int64(offset)
		if wall-latest > 3*3600 || latest-wall >= 3*3600 {
			latest = wall - 60
		}
		for skipped := latest + 60; fixed && skipped < wall; skipped += 60 {
			switch delay := skipped - latest - 60; {
			case m.matches(skipped) && m.matches(wall+delay):
				owed[now] = true
			case m.matches(skipped):
				owed[now+delay] = true
			}
		}
		if owed[now] || m.matches(wall) && (!fixed || wall > latest) {
			runs = append(runs, now)
		}
		latest = max(latest, wall)
	}
	return runs
}

// allZones reads the system's database, or else Go's.
func allZones(t *testing.T) (zones []*time.Location) {
	database := os.DirFS("/usr/share/zoneinfo")
	if _, err := fs.Stat(database, "UTC"); err != nil {
		root, _ := exec.Command("go", "env", "GOROOT").Output()
		archive, err := zip.OpenReader(filepath.Join(strings.TrimSpace(string(root)), "lib/time/zoneinfo.zip"))
		testtier.Need(t, err == nil, "tzdata")
		defer archive.Close()
		database = archive
	}
	_ = fs.WalkDir(database, ".", func(name string, _ fs.DirEntry, _ error) error {
		if name == "right" { // its zones count leap seconds
			return fs.SkipDir
		}
		data, _ := fs.ReadFile(database, name)
		if zone, err := time.LoadLocationFromTZData(name, data); err == nil {
			zones = append(zones, zone)
		}
		return nil
	})
	if len(zones) < 300 {
		t.Fatalf("found only %d zones", len(zones))
	}
	return zones
}

var seed = flag.Uint64("cron.seed", 1, "the seed of the random expressions")

// Every transition from 1973, when the last offset became whole minutes, to 2045. Go computes those after 2037 by rule.
func TestNextAgreesWithMinuteByMinuteReference(t *testing.T) {
	testtier.System(t)
	r := rand.New(rand.NewPCG(*seed, 0))
	zones, windows, total := allZones(t), 0, 0
	for _, zone := range zones {
		centers := []time.Time{time.Unix(60*(29e6+r.Int64N(1e7)), 0).In(zone)}
		for now := time.Date(1973, 1, 1, 0, 0, 0, 0, zone); now.Year() < 2046; now = now.Add(48 * time.Hour) {
			_, end := now.ZoneBounds()
			if end.IsZero() {
				break
			} else if end.After(now) {
				now, centers = end, append(centers, end.Truncate(time.Minute))
			}
		}
		for _, center := range centers {
			_, before := center.Add(-time.Second).Zone()
			if before%60 != 0 {
				continue
			}
			m := randomModel(r, center.UTC().Add(time.Duration(before+60*(r.IntN(180)-90))*time.Second))
			expression := strings.Join(m.words[:], " ")
			s, from, to := mustParse(t, expression), center.Add(-4*time.Hour), center.Add(4*time.Hour)
			var got []int64
			for run := s.Next(from.Add(-time.Second)); !run.IsZero() && run.Before(to); run = s.Next(run) {
				got = append(got, run.Unix())
			}
			want := m.runs(from, to)
			// The result must not depend on where the search begins.
			middle := center.Add(time.Duration(r.IntN(7200)-1800) * time.Second)
			next, _ := slices.BinarySearch(want, middle.Unix()+1)
			if !slices.Equal(got, want) || next < len(want) && s.Next(middle).Unix() != want[next] {
				t.Fatalf("%q in %s around %v, with -cron.seed=%d:\n got %v\nwant %v", expression, zone, middle, *seed, got, want)
			}
			windows, total = windows+1, total+len(want)
		}
	}
	t.Logf("%d zones, %d windows, %d runs", len(zones), windows, total)
	if total < windows {
		t.Error("the expressions hardly ever match")
	}
}
