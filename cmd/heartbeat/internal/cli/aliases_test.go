package cli

import (
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/engine/live/compose"
)

func parsedAs(t *testing.T, line string) string {
	t.Helper()
	a := newApp(nil, io.Discard, io.Discard)
	inv, err := a.parse(a.withoutServiceDefaults(strings.Fields(line)))
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return strings.Join(inv.normalised(), " ")
}

func TestAliases(t *testing.T) {
	tested := make(map[string]bool)
	for _, c := range [][2]string{
		{"agent --seed A --seeds B --peer C --peers D -retry-join E", "agent -j A -j B -j C -j D -j E"},
		{"agent -node N -iface I -rpc-addr A --tags a=b", "agent --name N --bind I --api A --tag a=b"},
		{"agent --node-name N --bind-addr B --advertise-addr A", "agent --name N --bind B --advertise A"},
		{"agent -serf-lan-port 1 -config-file F -keyring-file K -log-json", "agent --port 1 -c F --keyring K --log-format=json"},
		{"monitor -log-level debug", "monitor --level debug"},
		{"members --api A --json", "members -a A -o=json"},
		{"--addr A member --yaml --alive --failed", "members -a A -o=yaml --state=alive --state=failed"},
		{"members -rpc-addr A -status left -detailed --wide", "members -a A --state left -o=wide -o=wide"},
		{"status -http-addr A --output json", "status -a A -o json"},
		{"sim run halves --seed 1 --output D", "simulate run halves --seeds 1 --out D"},
		{"fault heal", "fault clear"},
		{"fault ls", "fault list"},
		{"fault split a b --duration 1s -d", "fault partition a b --for 1s --detach"},
		{"fault isolate a --latency 1s", "fault partition a --delay 1s"},
		{"-v", "version"},
	} {
		if got, want := parsedAs(t, c[0]), parsedAs(t, c[1]); got != want {
			t.Errorf("%s: got %q, want %q", c[0], got, want)
		}
		for word := range strings.FieldsSeq(c[0]) {
			tested[strings.TrimLeft(word, "-")] = true
		}
	}
	for _, alias := range slices.AppendSeq(slices.Collect(maps.Keys(flagAliases)), maps.Keys(commandAliases)) {
		if !tested[alias] {
			t.Errorf("the alias %s has no test", alias)
		}
	}
}

func TestPortsInAddresses(t *testing.T) {
	for flags, want := range map[string]string{
		"--bind 127.0.0.1:7948":         `network.bind +127.0.0.1 .*\n.*network.port +7948 `,
		"--bind [::1]:7948 --port 7948": `network.bind +::1 .*\n.*network.port +7948 `,
		"--bind :7948":                  `network.bind +auto .*\n.*network.port +7948 `,
		"--join :7947,a:1":              `cluster.seeds +.?127.0.0.1:7947, ?a:1`,
		"--bind ::1":                    `network.bind +::1 .*\n.*network.port +7946 `,
		"--advertise 10.0.0.1:80":       `network.advertise +10.0.0.1 .*\n.*network.advertise_port +80 `,
	} {
		if r := heartbeat(t, "config show "+flags); !regexp.MustCompile(want).MatchString(r.stdout) {
			t.Errorf("%s: %+v", flags, r)
		}
	}
	_, port, _ := strings.Cut(sampleAgent().start(t), ":")
	for _, address := range []string{":" + port, port} {
		if r := heartbeat(t, "members -a "+address); r.code != 0 {
			t.Errorf("%s: %s", address, r.stderr)
		}
	}
}

func TestGuessesGetTheRightHint(t *testing.T) {
	for line, want := range map[string]string{
		"members --json -o yaml":                  "--json and -o contradict each other",
		"members --json=false":                    "takes no value",
		"simulate run crash --seed 1 --seeds 2":   "contradict each other",
		"config show --bind 127.0.0.1:1 --port 2": "contradict each other",
		"--api A config show":                     "put --api after the command",
		"--json members":                          "put it after the command",
		"members -status=dead":                    `did you mean "failed"`,
		"fault partition heal":                    healHint,
		"join --address A":                        "--address selects the agent that joins",
		"serve":                                   "`heartbeat agent`",
		"partition n1 n2":                         "`heartbeat fault partition",
		"heal":                                    "`heartbeat fault clear`",
		"simulate halves":                         "`heartbeat simulate run halves`",
		"simulate mine.yaml":                      "`heartbeat simulate run mine.yaml`",
		"members list":                            listHint,
		"members -wan":                            onePoolHint,
		"members --port 1":                        "--address HOST:PORT",
		"members --jsno":                          `did you mean "--json"`,
		"leave n3":                                removeHint,
		"agent -encrypt=K":                        "--keyring FILE",
		"agent --probe.interval 1s":               "--set probe.interval=VALUE",
		"tags -set a=b":                           "`heartbeat tags set`",
		"tags -delete a":                          "`heartbeat tags remove KEY`",
		"mem":                                     `did you mean "members"`,
		"unjoin":                                  `see "heartbeat --help"`,
		"members --sort":                          `see "heartbeat members --help"`,
	} {
		if r := heartbeat(t, line); r.code != exitUsage || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: %+v, want %q", line, r, want)
		}
	}
}

func TestComposeServiceTakesSubcommands(t *testing.T) {
	t.Setenv(compose.NodesEnv, "127.0.0.1=127.0.0.1")
	file, err := os.ReadFile("../../../../docker-compose.yml")
	found := regexp.MustCompile(`entrypoint: \[/heartbeat, (simulate.*)\]`).FindSubmatch(file)
	if found == nil {
		t.Fatalf("the service has no entrypoint (%v)", err)
	}
	entrypoint := strings.NewReplacer(",", "", `"`, "").Replace(string(found[1])) + " "
	for typed, want := range map[string]string{
		"list":            "heartbeat simulate list --",
		"run halves":      "heartbeat simulate run --engine compose --seeds 1 -- halves",
		"halves --seed 3": "heartbeat simulate run --engine compose --seeds 3 -- halves",
	} {
		if got := parsedAs(t, entrypoint+typed); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
	if r := heartbeat(t, entrypoint+"mine.yaml"); r.code != exitUsage || !strings.Contains(r.stderr, "reports/") {
		t.Errorf("%+v", r)
	}
}
