package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/gossip/httpapi"
)

// hostileText tries to clear the screen, in both encodings of the sequence, to turn
// the direction of the text around, and to fake a line.
const hostileText = "x\x1b[2J\u009b2J\u202e\r\nFAKE"

// hostile returns a T of which every text is hostile and every list has an entry.
func hostile[T any]() T {
	var answer T
	fill(reflect.ValueOf(&answer).Elem())
	return answer
}

func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(hostileText)
	case reflect.Int, reflect.Int64:
		v.SetInt(3)
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(3)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(at))
			return
		}
		for _, field := range v.Fields() {
			fill(field)
		}
	}
}

// plainly fails the test when a terminal may act upon what was written, or when
// somebody else's text begins a line.
func plainly(t *testing.T, line string, r result) {
	t.Helper()
	for _, text := range []string{r.stdout, r.stderr} {
		if i := strings.IndexFunc(strings.ReplaceAll(text, "\n", ""), plaintext.IsUnsafe); i >= 0 {
			t.Errorf("%s: a terminal may act upon\n%q", line, text)
		}
		if strings.Contains("\n"+text, "\nFAKE") {
			t.Errorf("%s: others have written a line of\n%s", line, text)
		}
	}
}

// TestAnswersStayText asks an agent whose answers are hostile, down to its
// refusals, by every verb and in every format.
func TestAnswersStayText(t *testing.T) {
	problem := hostile[httpapi.Problem]()
	problem.Status = http.StatusConflict
	stream := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		escaped := strings.NewReplacer("\x1b", `\u001b`, "\r", `\r`, "\n", `\n`).Replace(hostileText)
		_, _ = w.Write([]byte(`data: {"level":"` + escaped + `","time":"` + escaped + `","` + escaped + `":["` + escaped + `"],"message":"` + escaped + "\"}\n\n"))
	})
	answering := fakeAgent{
		"GET /v1/members": hostile[httpapi.Members](), "GET /v1/members/n3": hostile[httpapi.MemberAnswer](), "GET /v1/info": hostile[httpapi.Info](),
		"GET /v1/journal": hostile[httpapi.Journal](), "GET /v1/why/n3": hostile[httpapi.Why](), "GET /v1/partitions": hostile[httpapi.Partitions](),
		"GET /v1/services": hostile[httpapi.ServicesAnswer](), "GET /v1/services/web": hostile[httpapi.ServiceAnswer](),
		"GET /v1/keys": hostile[httpapi.Keys](), "POST /v1/keys": hostile[httpapi.Keys](), "GET /v1/tags": hostile[httpapi.Tags](), "PATCH /v1/tags": hostile[httpapi.Tags](),
		"POST /v1/join": hostile[httpapi.JoinAnswer](), "POST /v1/leave": hostile[httpapi.LeaveAnswer](), "POST /v1/reload": hostile[httpapi.ReloadAnswer](), "POST /v1/force-leave": hostile[httpapi.ForceLeaveAnswer](),
		"GET /v1/status": hostile[httpapi.Status](),
		"GET /readyz":    hostile[httpapi.Readiness](), "GET /v1/logs": stream, "GET /v1/events": stream,
	}
	refusing := fakeAgent{}
	for route := range answering {
		refusing[route] = problem
	}
	verbs := []string{"members", "members -o wide", "members -o names", "members --watch", "info", "info n3", "journal", "journal n3", "why n3", "observers n3", "partitions", "services", "services web",
		"keys list", "keys use 0011223344556677", "keys remove 0011223344556677", "tags show", "tags set a=b", "tags remove a", "join 10.0.0.1", "leave", "reload", "force-leave n3",
		"status", "health", "health --ready", "monitor", "events"}
	for _, verb := range verbs[:len(verbs):len(verbs)] {
		for _, format := range []string{"json", "jsonl", "yaml"} {
			verbs = append(verbs, verb+" --format "+format) // not all have them all, and say so
		}
	}
	addresses := []string{answering.start(t), refusing.start(t)}
	for _, verb := range verbs {
		for _, address := range addresses {
			r := heartbeat(t, verb+" --address "+address)
			plainly(t, verb, r)
		}
	}
	plainly(t, "why --cluster", heartbeat(t, "why --cluster n3 -a "+addresses[0]+" -a "+addresses[1]))
}

// TestFilesStayText reads files that somebody else has written.
func TestFilesStayText(t *testing.T) {
	dir := t.TempDir()
	escaped := `x\e[2J\x9b2J\u202e\r\nFAKE`
	for name, text := range map[string]string{
		"scenario.yaml":      "version: 1\nname: calm\ndescription: \"" + escaped + "\"\ncluster: {nodes: 3}\nduration: 1m\n",
		"bad-scenario.yaml":  "version: 1\nname: \"" + escaped + "\"\n\"" + escaped + "\": 1\n",
		"agent.yaml":         "data_dir: \"" + escaped + "\"\n",
		"bad-agent.yaml":     "\"" + escaped + "\": \"" + escaped + "\"\nnode: {name: \"" + escaped + "\"}\n",
		"seed-1.trace.jsonl": `{"t":1,"kind":"failed","observer":"n1","subject":"n2","text":"` + strings.NewReplacer(`\e`, `\u001b`, `\x`, `\u00`).Replace(escaped) + `"}` + "\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, code := range map[string]int{
		"simulate check scenario.yaml": 0, "simulate check bad-scenario.yaml": exitUsage, "config show --config agent.yaml": 0, "config check bad-agent.yaml": exitUsage,
		"simulate explain --node n2 seed-1.trace.jsonl": 0,
	} {
		words := strings.Fields(line)
		words[len(words)-1] = filepath.Join(dir, words[len(words)-1])
		r := run(t, words...)
		if r.code != code {
			t.Errorf("%s: exit code %d, want %d; %s", line, r.code, code, r.stderr)
		}
		plainly(t, line, r)
	}
}
