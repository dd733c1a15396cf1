package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

func TestParse(t *testing.T) {
	for line, want := range map[string]string{
		"members":                              "heartbeat members --",
		"--address A members":                  "heartbeat --address A members --",
		"members --address A --watch":          "heartbeat --address A members --watch --",
		"force-leave n3 --prune -a A":          "heartbeat --address A force-leave --prune -- n3",
		"force-leave --timeout=3s n3":          "heartbeat --timeout=3s force-leave -- n3",
		"force-leave -- --prune":               "heartbeat force-leave -- --prune",
		"tags set a=1 --token-file F b=2":      "heartbeat --token-file F tags set -- a=1 b=2",
		"keys --address A install -":           "heartbeat --address A keys install -- -",
		"--version":                            "heartbeat version --",
		"version -json":                        "heartbeat version --json --",
		"members --name=-x --tag a=b":          "heartbeat members --name=-x --tag a=b --",
		"--no-color keygen --no-color":         "heartbeat --no-color --no-color keygen --",
		"__complete -- members --format table": "heartbeat __complete -- members --format table",
	} {
		a := newApp(nil, new(bytes.Buffer), new(bytes.Buffer))
		inv, err := a.parse(strings.Fields(line))
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		if diff := cmp.Diff(want, strings.Join(inv.normalised(), " ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", line, diff)
		}
	}
}

// TestUsageErrors: exit code 2, nothing on stdout, and a message that names
// what is wrong and what was probably meant.
func TestUsageErrors(t *testing.T) {
	dir := t.TempDir()
	empty := filepath.Join(dir, "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"membrs":                              `"membrs" is not a command; did you mean "members"?`,
		"xyzzyxyzzy":                          `"xyzzyxyzzy" is not a command: see "heartbeat --help"`,
		"keys isntall":                        `"isntall" is not a subcommand of heartbeat keys; did you mean "install"?`,
		"keys":                                `heartbeat keys needs a subcommand`,
		"members --fromat json":               `heartbeat members has no flag --fromat; did you mean "--format"?`,
		"members --adress A":                  `heartbeat members has no flag --adress; did you mean "--address"?`,
		"members -z":                          `heartbeat members has no flag -z: see "heartbeat members --help"`,
		"keygen --address A":                  `heartbeat keygen has no flag --address`,
		"members --format":                    `flag --format needs a value`,
		"members --format --watch":            `flag --format needs a value`,
		"members --format tabel":              `invalid --format "tabel": choose one of table, wide, json, jsonl, yaml, names; did you mean "table"?`,
		"members --state alive,dead":          `invalid --state "dead": choose one of alive, suspect, failed, left`,
		"members --tag =x":                    `invalid --tag "=x"`,
		"members --tag a --tag a=b":           `invalid --tag "a=b"`,
		"members --watch --format yaml":       `--watch needs --format table, wide or jsonl`,
		"members --watch=maybe":               `invalid boolean value`,
		"lead run x --tries many -- true":     `invalid value "many" for flag -tries: parse error`,
		"sessions --format json close x":      `flag provided but not defined: -format`,
		"members n3":                          "`heartbeat members --name n3` lists only that member, and `heartbeat info n3` shows its details",
		"events it's":                         "`heartbeat events --name 'it'\\''s'` shows only that member",
		"health n3":                           `heartbeat health takes no arguments, but got "n3"`,
		"events -f":                           `heartbeat events has no flag -f: it always runs until Ctrl-C`,
		"monitor --follow":                    `heartbeat monitor has no flag --follow: it always runs until Ctrl-C`,
		"nodes":                               "\"nodes\" is not a command: `heartbeat members` lists the members",
		"get events":                          "\"get\" is not a command: `heartbeat events` prints the cluster's changes",
		"list services":                       "`heartbeat services` lists the services",
		"get pods":                            "`heartbeat members` lists the members",
		"members -l role=web":                 `has no flag -l: filter with --tag KEY=PATTERN, or show more columns with --format wide`,
		"services -l role=web":                `has no flag -l: filter with --tag KEY=PATTERN`,
		"events --selector role=web":          `has no flag --selector: filter with --tag KEY=PATTERN`,
		"logs":                                "`heartbeat monitor` follows the agent's log",
		"ls":                                  "`heartbeat members` lists the members",
		"list":                                "`heartbeat members` lists the members",
		"tags set team=Z\xfcrich":             `"team=Z\xfcrich" is not valid UTF-8`,
		"force-leave n\xfc":                   `"n\xfc" is not valid UTF-8`,
		"members --timeout soon":              `flag --timeout: "soon" is not a duration such as 500ms, 2s or 1m30s`,
		"members --timeout -1s":               `one that begins with a dash is written --timeout=-value`,
		"members --timeout=-1s":               `invalid --timeout -1s: it must be positive`,
		"--address nowhere members":           `address "nowhere" lacks a port`,
		"members --token-file " + dir + "/no": `cannot read the token: open`,
		"members --token-file " + empty:       `cannot read the token: ` + empty + ` is empty`,
		"members --tls-cert x":                `--tls-cert and --tls-key must be used together`,
		"members --tls-ca " + empty:           empty + ` contains no PEM certificate`,
		"force-leave":                         `too few arguments: give force-leave a NAME, a pattern`,
		"observers n3 n4":                     `too many arguments, starting at "n4": heartbeat observers NAME`,
		"join":                                `too few arguments: heartbeat join SEED...`,
		"tags set a":                          `tag "a" is not of the form key=value`,
		"tags set a=1 a=2":                    `tag "a" is given twice`,
		"events --last 3 --since x-1":         `--last takes a positive number and cannot be combined with --since`,
		"events --format yaml":                `invalid --format "yaml"`,
		"monitor --level loud":                `invalid --level "loud": choose one of debug, info, warn, error`,
		"keys install " + dir + "/no":         `cannot read the key: open`,
		"keys install " + empty:               `cannot read the key: ` + empty + ` is empty`,
		"keys install":                        `cannot read the key: standard input is empty`,
		"keygen --bits 100":                   `--bits: a key cannot have 100 bits: choose 128, 192 or 256`,
		"keygen --out a --keyring b":          `--out and --keyring cannot be combined`,
		"config check " + dir + "/no":         `cannot read the configuration`,
		"config show --set probe.intervall=1": `did you mean "probe.interval"?`,
		"config show --port x":                `flag --port: network.port: "x" is not a whole number`,
		"completion tcsh":                     `unknown shell "tcsh": choose one of bash, zsh, fish, powershell`,
		"help exitcodes":                      `"exitcodes" is neither a command nor a help topic; did you mean "exit-codes"?`,
		"help keys isntall":                   `did you mean "install"?`,
		"help members x":                      `heartbeat members has no subcommands, but got "x"`,

		"simulate run crash --speed 3":                  `--speed requires --watch`,
		"simulate run crash --no-open":                  `--no-open requires --watch`,
		"simulate run crash --watch --speed 0":          `invalid --speed 0: it must be from 0.2 to 100`,
		"simulate run crash --watch --speed NaN":        `invalid --speed NaN: it must be from 0.2 to 100`,
		"simulate run crash --watch --seeds 4-9":        `--watch shows a single run: specify one seed, such as --seeds 4`,
		"simulate run crash --watch --engine netns":     "--watch requires the virtual engine: remove --engine netns, or watch its agents with `heartbeat ui`",
		"simulate run crash --watch --set duration=-1s": `duration`,
	} {
		r := heartbeat(t, line)
		if r.code != exitUsage || !strings.HasPrefix(r.stderr, "heartbeat: ") || !strings.Contains(r.stderr, want) || r.stdout != "" {
			t.Errorf("%s: exit code %d, stdout %q, stderr %q, want %q", line, r.code, r.stdout, r.stderr, want)
		}
	}
}

func TestUnusableVariablesAreUsageErrors(t *testing.T) {
	for _, c := range []struct{ variable, value, line, want string }{
		{"HEARTBEAT_ADDRESS", "", "members", `address "" is not an agent's address`},
		{"HEARTBEAT_FAULT_CONTAINERS", "maybe", "fault list", `could not parse "maybe" as bool value`},
		{"HEARTBEAT_TASKS_WATCHDOG", "soon", "tasks run", `could not parse "soon" as duration value`},
	} {
		t.Run(c.variable, func(t *testing.T) {
			t.Setenv(c.variable, c.value)
			if r := heartbeat(t, c.line); r.code != exitUsage || !strings.Contains(r.stderr, c.want) {
				t.Errorf("%s: exit code %d, stderr %q, want %q", c.line, r.code, r.stderr, c.want)
			}
		})
	}
}

func TestRepeatableFlagsKeepCommasAndLoseSpaces(t *testing.T) {
	a := newApp(nil, new(bytes.Buffer), new(bytes.Buffer))
	var got []string
	a.root.Command("config").Command("show").Action = func(_ context.Context, c *cli.Command) error {
		got = c.StringSlice("tag")
		return nil
	}
	err := a.run(t.Context(), []string{"config", "show", "--tag", " a=1,2 ", "--tag=b=3"})
	if want := []string{"a=1,2", "b=3"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and error %v, want %q", got, err, want)
	}
}

// `tasks exec` and completion run a command line from within a command.
func TestNestedCommandLineHasNoOuterFlags(t *testing.T) {
	outer, inner := newApp(nil, io.Discard, io.Discard), newApp(nil, io.Discard, io.Discard)
	outer.root.Command("version").Action = func(ctx context.Context, _ *cli.Command) error {
		return inner.run(ctx, []string{"keygen"})
	}
	inner.root.Command("keygen").Action = func(_ context.Context, c *cli.Command) error {
		if c.IsSet("json") {
			t.Error("keygen sees the --json of version")
		}
		return nil
	}
	if err := outer.run(t.Context(), []string{"version", "--json"}); err != nil {
		t.Fatal(err)
	}
}

func TestDurationsOfFlagsAreReadAsInFiles(t *testing.T) {
	want := heartbeat(t, "simulate generate --nodes 4 --seed 1 --duration 2m")
	for _, spelled := range []string{"2min", "120SECONDS", "0.5minutes1.5min"} {
		if got := heartbeat(t, "simulate generate --nodes 4 --seed 1 --duration "+spelled); got.code != 0 || got.stdout != want.stdout {
			t.Errorf("%s: exit code %d, stderr %q", spelled, got.code, got.stderr)
		}
		if got := heartbeat(t, "simulate generate --nodes 4 --seed 1 --duration="+spelled); got.stdout != want.stdout {
			t.Errorf("=%s: exit code %d, stderr %q", spelled, got.code, got.stderr)
		}
	}
}

// TestSecretsStayHidden: a key on the command line is refused and not repeated.
func TestSecretsStayHidden(t *testing.T) {
	const key = "AAAAAAAAAAAAAAAAAAAAAA=="
	r := heartbeat(t, "keys install "+key)
	if r.code != exitUsage || strings.Contains(r.stderr, key) || !strings.Contains(r.stderr, "a key itself was given") {
		t.Errorf("exit code %d, stderr %q", r.code, r.stderr)
	}
}

func TestArgBounds(t *testing.T) {
	for usage, want := range map[string][2]int{
		"": {0, 0}, "NAME": {1, 1}, "[NAME]": {0, 1}, "SEED...": {1, math.MaxInt}, "[WORD...]": {0, math.MaxInt}, "A [B]": {1, 2},
	} {
		if least, most := argBounds(usage); [2]int{least, most} != want {
			t.Errorf("%q: %d to %d, want %v", usage, least, most, want)
		}
	}
}

// FuzzParse: no command line makes the parser fail in any other way than by a
// usage error, and what it accepts keeps every argument.
func FuzzParse(f *testing.F) {
	f.Add("members --watch -a A")
	f.Add("force-leave n3 --prune -- x")
	f.Add("keys install -")
	f.Fuzz(func(t *testing.T, line string) {
		words := strings.Split(line, " ")
		a := newApp(nil, new(bytes.Buffer), new(bytes.Buffer))
		inv, err := a.parse(words)
		if err != nil {
			if f := new(failure); !errors.As(err, &f) || f.code != exitUsage {
				t.Errorf("%q: %v is no usage error", line, err)
			}
			return
		}
		if n := len(inv.path) + len(inv.globals) + len(inv.flags) + len(inv.args); !inv.help && n != len(words) && n != len(words)-1 {
			t.Errorf("%q: %d of %d words are left: %q", line, n, len(words), inv.normalised())
		}
	})
}

// gossipPort returns an address that answers as an agent's gossip port does.
func gossipPort(t *testing.T) string {
	t.Helper()
	cfg := gossip.Local()
	cfg.Name, cfg.Port = "n1", 0
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	return node.Info().Advertise
}

// TestFailures: the agent's refusals and silences become the documented exit
// codes, with what to do next.
func TestFailures(t *testing.T) {
	nobody := testport.Address(t)
	refuse := func(kind, detail, hint string, status int) string {
		p := httpapi.Problem{Type: kind, Title: "title", Detail: detail, Hint: hint, Status: status}
		agent := sampleAgent()
		for _, route := range []string{"POST /v1/leave", "POST /v1/force-leave", "POST /v1/keys", "PATCH /v1/tags", "GET /healthz"} {
			agent[route] = p
		}
		p.Failed = []httpapi.SeedFailure{{Seed: "db1", Error: "no such host"}, {Seed: "db2", Addr: "10.0.0.9:7946", Error: "timed out"}}
		agent["POST /v1/join"] = p
		return agent.start(t)
	}
	for _, tt := range []struct {
		address, line string
		code          int
		want          string
	}{
		{nobody, "members", exitUnreachable, "no agent responds at " + nobody + " (connection refused): start one with `heartbeat agent`, or select another with --address\n"},
		{nobody, "events", exitUnreachable, "no agent responds at"},
		{nobody, "members --watch", exitUnreachable, "no agent responds at"},
		{nobody, "health", exitFailed, "no agent responds at"},
		{"unix:/nonexistent/sock", "info", exitUnreachable, "no agent responds at unix:/nonexistent/sock (no such file or directory)"},
		{gossipPort(t), "members", exitUnreachable, "the server at "},
		{"https://" + strings.TrimPrefix(sampleAgent().start(t), "http://"), "members", exitUnreachable, "the server at https://"},
		{refuse(httpapi.ProblemUnauthorised, "a token is needed", "", 401), "leave", exitUnauthorised, "a token is needed: pass the agent's token with --token-file FILE or HEARTBEAT_TOKEN_FILE\n"},
		{refuse(httpapi.ProblemUnauthorised, "a token is needed", "", 401), "health", exitFailed, "a token is needed"},
		{refuse(httpapi.ProblemNoSuchMember, "n33 is not known", "", 404), "force-leave n33", exitNoMember, "n1 knows no member \"n33\": did you mean \"n3\"?\n"},
		{refuse(httpapi.ProblemNoSuchMember, "unknown", "", 404), "force-leave somewhere-else", exitNoMember, "n1 knows no member \"somewhere-else\": `heartbeat members` lists the known members\n"},
		{sampleAgent().start(t), "info n9", exitNoMember, "n1 knows no member \"n9\": did you mean"},
		{refuse(httpapi.ProblemNoSuchKey, "no such key", "list them", 404), "keys use ff", exitNoMember, "no such key: list them\n"},
		{refuse(httpapi.ProblemPrimaryKey, "it encrypts", "use another first", 409), "keys remove ff", exitFailed, "it encrypts: use another first\n"},
		{refuse(httpapi.ProblemNotFailed, "n2 is alive", "", 409), "force-leave n2", exitFailed, "n2 is alive\n"},
		{refuse(httpapi.ProblemBadRequest, "too long", "", 400), "tags set a=1", exitUsage, "too long\n"},
		{refuse(httpapi.ProblemJoinFailed, "none of 2 seeds answered", "check them", 502), "join db1 db2", exitFailed, "none of 2 seeds answered\n  db1: no such host\n  db2 (10.0.0.9:7946): timed out\n"},
	} {
		r := heartbeat(t, tt.line+" --address "+tt.address)
		if r.code != tt.code || !strings.Contains(r.stderr, "heartbeat: "+tt.want) || r.stdout != "" {
			t.Errorf("%s: exit code %d, stdout %q, stderr %q, want code %d and %q", tt.line, r.code, r.stdout, r.stderr, tt.code, tt.want)
		}
	}
}

// TestClosedPipe: a reader that has seen enough, as in `| head`, is no error.
func TestClosedPipe(t *testing.T) {
	address := sampleAgent().start(t)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	defer w.Close()
	var stderr bytes.Buffer
	if code := Run(t.Context(), []string{"heartbeat", "members", "--address", address}, nil, w, &stderr); code != exitOK || stderr.Len() > 0 {
		t.Errorf("exit code %d, stderr %q", code, stderr.String())
	}
}

// TestInterrupted: Ctrl-C during a question is told; nothing is claimed to be done.
func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var stdout, stderr bytes.Buffer
	address := sampleAgent().start(t)
	code := Run(ctx, []string{"heartbeat", "leave", "--address", address}, nil, &stdout, &stderr)
	if code != exitInterrupted || stdout.Len() > 0 || stderr.String() != "heartbeat: interrupted before completion\n" {
		t.Errorf("exit code %d, stdout %q, stderr %q", code, stdout.String(), stderr.String())
	}
	code = Run(ctx, []string{"heartbeat", "events", "--address", address}, nil, &stdout, &stderr)
	if code != exitOK {
		t.Errorf("events that the user ended: exit code %d", code)
	}
}

func TestCompletion(t *testing.T) {
	agent := sampleAgent()
	address := agent.start(t)
	for line, want := range map[string]string{
		"mem":                            "members",
		"keys ":                          "list rotate install use remove",
		"members --fo":                   "--format",
		"members --format ":              "table wide json jsonl yaml names",
		"members --state f":              "failed",
		"monitor --level w":              "warn",
		"completion z":                   "zsh",
		"help exit":                      "exit-codes",
		"force-leave n":                  "n1 n2 n3 n4",
		"info n4":                        "n4",
		"observers n3 n":                 "",
		"keys use 0":                     "00ff00ff00ff00ff",
		"tags remove ":                   "dc role",
		"nonsense ":                      "",
		"members --nonsense x ":          "",
		"keygen --a":                     "",
		"keygen --o":                     "--out",
		"force-leave --pr":               "--prune",
		"--token-file /nonexistent info": "info",
	} {
		words := strings.Split(line, " ")
		var stdout, stderr bytes.Buffer
		args := append([]string{"heartbeat", completeName, "--", "--address", address}, words...)
		code := Run(t.Context(), args, nil, &stdout, &stderr)
		if got := strings.Join(strings.Fields(stdout.String()), " "); code != 0 || got != want || stderr.Len() > 0 {
			t.Errorf("%q: exit code %d, %q, want %q, stderr %q", line, code, got, want, stderr.String())
		}
	}
}

// TestHabitsLeadSomewhere: what the hints recommend exists.
func TestHabitsLeadSomewhere(t *testing.T) {
	a := newApp(nil, new(bytes.Buffer), new(bytes.Buffer))
	for typed := range suggestions() {
		if slices.Contains(visibleNames(a.root.Commands), typed) {
			t.Errorf("%s is a verb", typed)
		}
	}
	hints := slices.AppendSeq(slices.Collect(maps.Values(suggestions())), maps.Values(nounSuggestions()))
	for _, table := range slices.AppendSeq(slices.Collect(maps.Values(wordSuggestions())), maps.Values(flagSuggestions())) {
		hints = slices.AppendSeq(hints, maps.Values(table))
	}
	for _, meant := range hints {
		for i, part := range strings.Split(meant, "`") {
			words := strings.Fields(part)
			if i%2 == 0 || words[0] != "heartbeat" {
				continue
			}
			if _, err := a.parse(words[1:]); err != nil && words[1] != "keys" { // it needs a subcommand, as it says
				t.Errorf("%s: %v", meant, err)
			}
		}
	}
}
