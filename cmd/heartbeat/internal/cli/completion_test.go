package cli

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// hostileNames are names that other members may have chosen. They run commands, or
// fall apart, in a shell that gets them unquoted.
var hostileNames = []string{
	"a-7$(touch${IFS}PROOF)`touch PROOF`;touch PROOF&touch PROOF",
	`b 1  2 i'"!x\y j{1,2}k* ~#|>PROOF m,n@o:p=q 東 京`,
}

// TestCompletionKeepsNamesWhole types the beginning of a name, TAB and ENTER into
// real shells, with and without an open quote. The agent must be asked for that
// very name, and no name may run anything.
func TestCompletionKeepsNamesWhole(t *testing.T) {
	testtier.System(t)
	for shell, start := range map[string]struct {
		args  []string
		setup string
	}{
		"bash": {[]string{"--norc", "--noprofile", "-i"}, "PS1='READY''> '; source <(heartbeat completion bash)"},
		"zsh":  {[]string{"-f", "-i"}, "PS1='READY''> '; autoload -U compinit; compinit -u -D; source <(heartbeat completion zsh)"},
		"fish": {[]string{"--no-config", "--private"}, "function fish_prompt; echo 'READY''> '; end; heartbeat completion fish | source"},
	} {
		t.Run(shell, func(t *testing.T) {
			t.Parallel()
			program := testtier.NeedProgram(t, shell)
			asked := make(chan string, 1)
			address := startNamed(t, hostileNames, asked)
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "a file"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(program, start.args...)
			cmd.Dir = dir
			cmd.Env = append(os.Environ(), "HEARTBEAT_ADDRESS="+address, "HOME="+dir, "TERM=xterm", "LC_ALL=C.UTF-8")
			s := onTerminal(t, cmd)
			s.keys(start.setup + "\r")
			s.waitFor("READY> ")
			for _, name := range hostileNames {
				for _, quote := range []string{"", "'", `"`} {
					first := []rune(name)[0]
					s.keys("heartbeat info " + quote + string(first) + "\t\r")
					select {
					case got := <-asked:
						if got != name {
							t.Errorf("%s%c became %q, want %q", quote, first, got, name)
						}
					case <-time.After(scriptPatience):
						t.Fatalf("%s%c asked for no member; there was\n%s", quote, first, s.waitFor("(?s).*"))
					}
					s.waitFor("READY> ")
				}
			}
			for _, typed := range []string{"heartbeat config check a", "heartbeat config show --config=a"} {
				s.keys(typed + "\t\r")
				s.waitFor(`a\\ file`)
				s.waitFor("READY> ")
			}
			s.keys("exit\r")
			_ = s.ended() // with the status of the last command
			files, err := os.ReadDir(dir)
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range files {
				if f.Name() == "PROOF" {
					t.Error("a name has run a command")
				}
			}
		})
	}
}

// startNamed is an agent that knows members of these names, and hands on which one
// it is asked for.
func startNamed(t *testing.T, names []string, asked chan<- string) string {
	view := httpapi.Members{Node: "n1", Condition: "connected", At: at, Total: len(names)}
	for _, name := range names {
		view.Members = append(view.Members, httpapi.Member{Name: name, Addr: "10.0.0.1:7946", State: "alive"})
	}
	agent := fakeAgent{"GET /v1/members": view, "GET /v1/info": httpapi.Info{Name: "n1", Majority: true}, "GET /v1/services": sampleServices(),
		"POST /v1/force-leave": httpapi.Problem{Type: httpapi.ProblemNoSuchMember, Title: "no such member", Status: http.StatusNotFound}}
	for _, name := range names {
		answer := httpapi.MemberAnswer{Node: "n1", Condition: "connected", At: at, Member: httpapi.Member{Name: name, State: "alive"}}
		agent["GET /v1/members/"+name] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			asked <- name
			fakeAgent{r.Method + " " + r.URL.Path: answer}.ServeHTTP(w, r)
		})
	}
	return agent.start(t)
}

func TestCandidates(t *testing.T) {
	address := startNamed(t, []string{"n1", "evil\x1b[2Jname", "half\xff", "-rf", "~root", "with space"}, nil)
	for _, tt := range []struct {
		line, want string
		code       int // 0: a file's name may stand there, too
	}{
		{"heartbeat mem", "members", 1},
		{"heartbeat --address " + address + " inf", "info", 1},
		{"heartbeat --address=" + address + " info ", `n1|\~root|with\ space`, 1},
		{"heartbeat --address=" + address + " info -- ", `n1|-rf|\~root|with\ space`, 1},
		{"heartbeat --address=" + address + " services ", "backup|db|search|web", 1},
		{"heartbeat members --address 127.0.0.1:1 --form", "--format", 1},
		{"heartbeat members --format=", "table|wide|json|jsonl|yaml|names", 1},
		{"heartbeat members --format js", "json|jsonl", 1},
		{"heartbeat members --state=su", "suspect", 1},
		{"heartbeat agent --log-level w", "warn", 1},
		{"heartbeat agent --profile=", "lan|wan|local", 1},
		{"heartbeat agent --config=", "", 0},
		{"heartbeat agent --data-dir ", "", 0},
		{"heartbeat --address unix:/ru", "", 0},
		{"heartbeat --address ", "", 1},
		{"heartbeat simulate run cra", "crash", 0},
		{"heartbeat simulate run crash --engine n", "netns", 1},
		{"heartbeat keys install ", "", 0},
		{"heartbeat info >", "", 0},
		{"heartbeat nonsense ", "", 1},
	} {
		// What readline replaces begins behind the last of these.
		replaced := tt.line[strings.LastIndexAny(tt.line, " =:")+1:]
		r := run(t, completeName, "--shell", "bash", "--", replaced, tt.line)
		if got := strings.ReplaceAll(strings.TrimSpace(r.stdout), "\n", "|"); got != tt.want || r.code != tt.code {
			t.Errorf("%q: %q with exit code %d, want %q with %d", tt.line, got, r.code, tt.want, tt.code)
		}
	}
	for _, shell := range []struct{ flag, want string }{
		{"", "n1\n"}, // a script of an earlier release gets nothing that has to be quoted
		{"--shell=zsh", "n1\n~root\nwith space\n"},
		{"--shell=powershell", "n1\n'~root'\n'with space'\n"},
	} {
		words := []string{completeName, shell.flag, "--", "--address", address, "info", ""}
		if shell.flag == "" {
			words = append(words[:1], words[2:]...)
		}
		if r := run(t, words...); r.stdout != shell.want {
			t.Errorf("%s: %q, want %q", shell.flag, r.stdout, shell.want)
		}
	}
}

// A name that is proposed may be copied into a shell.
func TestProposedNamesAreQuoted(t *testing.T) {
	address := startNamed(t, []string{"db-7$(touch${IFS}PROOF)", "web-1"}, nil)
	for typed, want := range map[string]string{"db-7$(touch${IFS}PROO)": "did you mean 'db-7$(touch${IFS}PROOF)'?\n", "web-2": "did you mean \"web-1\"?\n"} {
		if r := run(t, "--address", address, "force-leave", typed); r.code != exitNoMember || !strings.HasSuffix(r.stderr, want) {
			t.Errorf("%s: exit code %d, %s, want %s", typed, r.code, r.stderr, want)
		}
	}
}

func TestForPowerShell(t *testing.T) {
	for word, want := range map[string]string{
		"n1": "n1", "--format=json": "--format=json", "a$(b)": "'a$(b)'", "it's": "'it''s'", "it’s": "'it’’s'", "a,b": "'a,b'", "@x": "'@x'",
	} {
		if got := forPowerShell(word); got != want {
			t.Errorf("%q is written %s, want %s", word, got, want)
		}
	}
}
