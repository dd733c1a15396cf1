package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"heartbeat/gossip/usertext/usertexttest"
)

// clean is a configuration as the manual writes it; the tests below write it again
// as people and tools do.
const clean = `profile: wan
node:
  name: web-1
  tags: {role: web, rack: 010}
cluster: {name: prod, seeds: ['10.0.0.1:7946', '[fd00::1]:7946']}
network: {bind: '::1', port: 8000, allowed: [10.0.0.0/8, 'fd00::/8']}
probe:
  interval: 90s
  timeout: 1500ms
  disable_tcp: true
events: {buffer: 1000}
log: {level: debug}
`

// values reads a file into the text of each setting.
func values(t *testing.T, src Sources) map[string]string {
	t.Helper()
	s, err := Resolve(src)
	if err != nil {
		t.Errorf("%v", err)
		return nil
	}
	all := map[string]string{}
	for _, r := range s.List() {
		all[r.Setting.Key] = r.Value
	}
	return all
}

func TestFilesAreReadHoweverTheyWereSaved(t *testing.T) {
	want := values(t, Sources{File: write(t, clean)})
	wrong := strings.Replace(clean, "debug", "loud", 1)
	for name, saved := range usertexttest.Savings(clean) {
		if diff := cmp.Diff(want, values(t, Sources{File: write(t, saved)})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	for name, saved := range usertexttest.Savings(wrong) {
		file := write(t, saved)
		if err := check(file); err == nil || !strings.HasPrefix(err.Error(), file+`:12:14: log.level: "loud" is not valid`) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFilesAreReadHoweverTheyAreSpelled(t *testing.T) {
	want := values(t, Sources{File: write(t, clean)})
	for _, change := range [][2]string{
		{"profile: wan", "Profile: WAN"}, {"probe:", "PROBE:"}, {"disable_tcp:", "Disable-TCP:"}, {"level: debug", "level: Debug"},
		{"1500ms", "1.5s"}, {"1500ms", "1.5 seconds"}, {"1500ms", "'1500 ms'"}, {"90s", "1m30s"}, {"90s", "90 sec"}, {"90s", "1 minute 30 s"}, {"90s", "1.5 Min"},
		{"buffer: 1000", "buffer: 1_000"}, {"buffer: 1000", "buffer: 1e3"}, {"buffer: 1000", "buffer: 0x3e8"}, {"buffer: 1000", "buffer: '1000'"},
		{"buffer: 1000", "buffer: 1000.0"}, {"buffer: 1000", "buffer: 0o1750"}, {"buffer: 1000", "buffer: !!int 1000"},
		{"disable_tcp: true", "disable_tcp: True"}, {"disable_tcp: true", "disable_tcp: yes"}, {"disable_tcp: true", "disable_tcp: 'on'"}, {"disable_tcp: true", "disable_tcp: 1"},
		{"'::1'", "'[::1]'"}, {"'::1'", "::1"}, {"['10.0.0.1:7946', '[fd00::1]:7946']", "'10.0.0.1:7946 [fd00::1]:7946'"}, {"'10.0.0.1:7946'", "10.0.0.1:7946"}, {"'fd00::/8'", "fd00::/8"},
		{"profile:", "%YAML 1.2\n---\nprofile:"}, {"profile: wan", "profile: |\n  wan"}, {"log: {level: debug}", "log: {level:debug}"},
		{"events:", "data_dir: null\nevents:"}, {"name: prod", "name: &n prod"}, {"log:", "leave: ~\nlog:"},
	} {
		text := strings.Replace(clean, change[0], change[1], 1)
		if text == clean {
			t.Fatalf("%q is not in the file", change[0])
		}
		if diff := cmp.Diff(want, values(t, Sources{File: write(t, text)})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", change[1], diff)
		}
	}
}

// What could mean two things is named, with its place and the right form.
func TestAmbiguousValuesAreNamed(t *testing.T) {
	for _, change := range [][3]string{
		{"1500ms", "2", `probe.timeout: "2" has no unit: write 2s for seconds or 2ms for milliseconds`},
		{"90s", "1M", `probe.interval: "1M" could be minutes or months: write 1m for minutes`},
		{"1000", "1.000", `events.buffer: "1.000" is not a whole number: write 1000 without a thousands separator`},
		{"disable_tcp: true", "disable_tcp: 2", `"2" is neither true nor false`},
		{"profile: wan", "profile:\u00a0wan", "a no-break or invisible space"},
		{"  name: web-1", "\u00a0\u00a0name: web-1", "a no-break or invisible space"},
		{"  name: web-1", "\tname: web-1", "the line begins with a tab"},
		{"profile: wan", "```yaml\nprofile: wan", "remove the line with ```"},
		{"profile: wan", "profile: ｗａｎ", "choose lan, wan or local"},
		{"'::1'", "'[::1]:8000'", "write ::1 here and 8000 as network.port"},
	} {
		file := write(t, strings.Replace(clean, change[0], change[1], 1))
		if err := check(file); err == nil || !strings.HasPrefix(err.Error(), file+":") || !strings.Contains(err.Error(), change[2]) {
			t.Errorf("%q: %v, want %s", change[1], err, change[2])
		}
	}
}

func TestVariablesAsFilesWithoutAShellHaveThem(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	for _, tt := range []struct{ pair, key, want string }{
		{"HEARTBEAT_DATA_DIR=data\r", "data_dir", "data"},
		{"HEARTBEAT_DATA_DIR=data  ", "data_dir", "data"},
		{"HEARTBEAT_CLUSTER_NAME=prod\r", "cluster.name", "prod"},
		{"HEARTBEAT_DATA_DIR=\"/var/lib/hb\"", "data_dir", "/var/lib/hb"},
		{"HEARTBEAT_DATA_DIR=~/hb", "data_dir", filepath.Join(home, "hb")},
		{"HEARTBEAT_API_ADDRESS=unix:~/api.sock", "api.address", "unix:" + filepath.Join(home, "api.sock")},
		{"HEARTBEAT_PROBE_INTERVAL='2s'\r", "probe.interval", "2s"},
		{"HEARTBEAT_CLUSTER_SEEDS=a;b c,d\r", "cluster.seeds", "a,b,c,d"},
		{"HEARTBEAT_NETWORK_ALLOWED=10.0.0.0/8 fd00::/8", "network.allowed", "10.0.0.0/8,fd00::/8"},
		{"HEARTBEAT_NODE_TAGS=role=web;rack=1", "node.tags", "rack=1,role=web"},
		{"HEARTBEAT_NODE_TAGS=role=web rack=1", "node.tags", "rack=1,role=web"},
		{"HEARTBEAT_NODE_TAGS=os=Debian 12,url=jdbc:x://h;user=a", "node.tags", "os=Debian 12,url=jdbc:x://h;user=a"},
	} {
		if got := values(t, Sources{Env: []string{tt.pair}})[tt.key]; got != tt.want {
			t.Errorf("%q: %s is %q, want %q", tt.pair, tt.key, got, tt.want)
		}
	}
	if got := values(t, Sources{File: write(t, "data_dir: ~/hb\n")})["data_dir"]; got != filepath.Join(home, "hb") {
		t.Errorf("data_dir: ~/hb is %q", got)
	}
}

// The variables that Docker makes for links, and Kubernetes for services, are no
// settings; typing errors beside them are still named.
func TestVariablesOfLinksArePassedOver(t *testing.T) {
	links := []string{
		"HEARTBEAT_NAME=/web/heartbeat", "HEARTBEAT_ENV_PATH=/bin", "HEARTBEAT_ENV_HEARTBEAT_NODE_NAME=x", "HEARTBEAT_PORT=tcp://172.17.0.2:7946",
		"HEARTBEAT_PORT_7946_TCP=tcp://172.17.0.2:7946", "HEARTBEAT_PORT_7946_TCP_ADDR=172.17.0.2", "HEARTBEAT_PORT_7946_TCP_PORT=7946", "HEARTBEAT_PORT_7946_UDP_PROTO=udp",
		"HEARTBEAT_PORT_7946_TCP_PORT_START=7946", "HEARTBEAT_1_NAME=/web/heartbeat_1", "HEARTBEAT_1_ENV_LANG=C", "HEARTBEAT_NODE_NAME=/web/heartbeat-node", "HEARTBEAT_NODE_ENV_A=b",
	}
	got := values(t, Sources{Env: links})
	if want := values(t, Sources{}); !cmp.Equal(got, want) {
		t.Errorf("they changed the settings: %s", cmp.Diff(want, got))
	}
	for _, wrong := range []string{"HEARTBEAT_NAME=web-1", "HEARTBEAT_PORT=7946", "HEARTBEAT_PROB_INTERVAL=1s", "HEARTBEAT_LOG_ENV_X=1"} {
		name, _, _ := strings.Cut(wrong, "=")
		if _, err := Resolve(Sources{Env: append(links, wrong)}); err == nil || !strings.Contains(err.Error(), "environment variable "+name+": it matches no setting") || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v", wrong, err)
		}
	}
}

func TestNotesNameWhatMayNotBeMeant(t *testing.T) {
	for pair, want := range map[string]string{
		"HEARTBEAT_CLUSTER_SEEDS=a,fd00::4:7946":                                                    "cluster.seeds: fd00::4:7946 is an address without a port: if 7946 is its port, write [fd00::4]:7946",
		"HEARTBEAT_CLUSTER_SEEDS=fd00::4:1,::1,fd00::7946,1:2:3:4:5:6:7:7946,[fd00::4]:7946,a:7946": "",
		"HEARTBEAT_NODE_TAGS=role=web;rack=1":                                                       `node.tags: "role=web;rack=1" was read as 2 tags: commas separate tags`,
		"HEARTBEAT_NODE_TAGS=role=web,rack=1":                                                       "",
		"HEARTBEAT_CLUSTER_NAME=\"prod\"":                                                           `cluster.name: the quotation marks around "prod" are part of it`,
		"HEARTBEAT_GOSSIP_PACKET_SIZE=65507":                                                        "gossip.packet_size: 65507 is reduced to 7915",
		"HEARTBEAT_DNS_ADDRESS=0.0.0.0:8600":                                                        "dns.address: 0.0.0.0:8600 is open to other hosts, but their queries are refused",
		"HEARTBEAT_DNS_ADDRESS=:8600":                                                               "dns.address: :8600 is open to other hosts",
		"HEARTBEAT_DNS_ADDRESS=10.0.0.5:53":                                                         "dns.address: 10.0.0.5:53 is open to other hosts",
		"HEARTBEAT_DNS_ADDRESS=[::1]:8600":                                                          "",
		"HEARTBEAT_DNS_ADDRESS=localhost:8600":                                                      "",
		"HEARTBEAT_GOSSIP_PACKET_SIZE=7915":                                                         "",
	} {
		s, err := Resolve(Sources{Env: []string{pair}})
		if err != nil {
			t.Errorf("%s: %v", pair, err)
			continue
		}
		notes := s.Notes()
		if want == "" && len(notes) > 0 || want != "" && (len(notes) != 1 || !strings.HasPrefix(notes[0].String(), "environment variable "+strings.Split(pair, "=")[0]+": "+want)) {
			t.Errorf("%s: %v, want %q", pair, notes, want)
		}
	}
}

func TestFilesPutTogetherFromOthersKeepTheirPlace(t *testing.T) {
	file := filepath.Join(t.TempDir(), "agent.yaml")
	if err := os.WriteFile(file, []byte("\ufeff# one\nprofile: wan\n\ufefflog: {level: warn}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := values(t, Sources{File: file})["log.level"]; got != "warn" {
		t.Errorf("log.level is %q", got)
	}
}
