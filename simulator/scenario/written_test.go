package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"heartbeat/gossip/usertext/usertexttest"
)

// clean is a scenario as the manual writes it; the tests below write it again as people and tools do.
const clean = `version: 1
name: written
cluster: {nodes: 10, profile: wan, encryption: true, settings: {probe.interval: 500ms}}
network: {latency: 1500us, loss: 0.5%, rate: 10mbit}
seeds: 1-5
duration: 90s
timeline:
  - {at: 10s, for: 20s, partition: {shape: groups, groups: [[n1, n2], n3..n5], only: udp}}
  - {at: 40s, kill: {nodes: minority, machine: true}}
expect:
  - {false_alarms: {max: 1000, about: healthy}}
`

func TestScenariosAreReadHoweverTheyWereWritten(t *testing.T) {
	want := parse(t, clean)
	same := func(what, text string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "scenario.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := load(path, Options{})
		if err != nil {
			t.Errorf("%s: %v", what, err)
			return
		}
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Scenario{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	for name, saved := range usertexttest.Savings(clean) {
		same(name, saved)
	}
	for _, change := range [][2]string{
		{"profile: wan", "Profile: WAN"}, {"encryption: true", "encryption: True"}, {"encryption: true", "ENCRYPTION: yes"}, {"encryption: true", "encryption: 1"},
		{"machine: true", "Machine: TRUE"}, {"machine: true", "machine: yes"}, {"machine: true", "machine: 'on'"}, {"machine: true", "machine: 1"},
		{"nodes: 10", "nodes: 1e1"}, {"nodes: 10", "nodes: 0xA"}, {"nodes: 10", "nodes: '10'"}, {"max: 1000", "max: 1_000"}, {"max: 1000", "max: 1000.0"},
		{"duration: 90s", "duration: 1m30s"}, {"duration: 90s", "duration: 1.5 minutes"}, {"duration: 90s", "duration: 90 sec"}, {"latency: 1500us", "latency: 1.5 ms"},
		{"loss: 0.5%", "loss: 0.005"}, {"loss: 0.5%", "loss: 0.5 %"}, {"loss: 0.5%", "loss: 5e-3"}, {"rate: 10mbit", "rate: 10 Mbit/s"}, {"seeds: 1-5", "seeds: 1 - 5"},
		{"probe.interval", "Probe.Interval"}, {"shape: groups, ", ""}, {"shape: groups", "shape: Groups"}, {"only: udp", "only: UDP"}, {"nodes: minority", "nodes: Minority"},
		{"[n1, n2]", "[N1, N2]"}, {"n3..n5", "&id001 n3..n5"}, {"false_alarms", "false-alarms"}, {"version:", "%YAML 1.2\n---\nversion:"}, {"{max: 1000,", "{max:1000,"},
	} {
		text := strings.Replace(clean, change[0], change[1], 1)
		if text == clean {
			t.Fatalf("%q is not in the file", change[0])
		}
		same(change[1], text)
	}
}

func TestAmbiguousValuesOfScenariosAreNamed(t *testing.T) {
	for _, change := range [][3]string{
		{"90s", "90", `6:11: duration: "90" has no unit: write 90s for seconds or 90ms for milliseconds`},
		{"90s", "2M", `6:11: duration: "2M" could be minutes or months`},
		{"max: 1000", "max: 1.000", `"1.000" is not a whole number: write 1000`},
		{"0.5%", "'0,5%'", `"0,5%" is not a share: use a value such as 0.5% or 0.005`},
		{"name: written", "name:\u00a0written", "2:1: it is not valid YAML: the line contains a no-break or invisible space"},
		{"shape: groups, groups: [[n1, n2], n3..n5]", "only: tcp", "partition.shape: is missing: use one of halves, majority"},
	} {
		_, err := Parse("x.yaml", []byte(strings.Replace(clean, change[0], change[1], 1)), Options{})
		if err == nil || !strings.HasPrefix(err.Error(), "x.yaml:") || !strings.Contains(err.Error(), change[2]) {
			t.Errorf("%q: %v, want %s", change[1], err, change[2])
		}
	}
}
