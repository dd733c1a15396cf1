package promises

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/inject/sidecar"
)

// TestRoutes keeps the paths and methods of the agent's API and of the fault
// agent's.
func TestRoutes(t *testing.T) {
	node := startNode(t)
	agent, err := httpapi.New(httpapi.ServerConfig{Node: node, Ready: func() (bool, string) { return true, "" }})
	if err != nil {
		t.Fatal(err)
	}
	faults, err := sidecar.New(sidecar.ServerConfig{Faults: noFaults{}})
	if err != nil {
		t.Fatal(err)
	}
	for _, api := range []struct {
		list   string
		server interface {
			Serve(context.Context, net.Listener) error
		}
	}{{"routes", agent}, {"fault-routes", faults}} {
		t.Run(api.list, func(t *testing.T) {
			offered := routes(reflect.ValueOf(api.server), 4)
			if len(offered) == 0 {
				t.Fatal("found no []httpapi.Route in the server")
			}
			_, client := serve(t, api.server.Serve)
			keep(t, api.list, offered, func(promise string) error { return routed(client, promise) })
			if api.server == agent {
				found := parameters(t, client, offered)
				keep(t, "parameters", found, among(found))
			}
		})
	}
}

var wildcard = regexp.MustCompile(`{.*?}`)

// routed asks which methods a path has, which changes nothing.
func routed(client *http.Client, promise string) error {
	method, path, _ := strings.Cut(promise, " ")
	req, err := http.NewRequest(http.MethodOptions, "http://localhost"+wildcard.ReplaceAllString(path, "n1"), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if allowed := resp.Header.Get("Allow"); !slices.Contains(strings.Split(allowed, ", "), method) {
		return fmt.Errorf("status %d; the path allows %q", resp.StatusCode, allowed)
	}
	return nil
}

// routes finds the table that a server routes by, however it was assembled, at most depth fields below v.
func routes(v reflect.Value, depth int) []string {
	var lines []string
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.Slice && v.Type().Elem() == reflect.TypeFor[httpapi.Route]():
		for _, route := range v.Seq2() {
			lines = append(lines, route.FieldByName("Method").String()+" "+route.FieldByName("Path").String())
		}
	case v.Kind() == reflect.Struct && depth > 0:
		for _, field := range v.Fields() {
			lines = append(lines, routes(field, depth-1)...)
		}
	}
	return lines
}

// parameters lists the query parameters of the GET routes. A route that rejects an unknown parameter names the known
// ones, so each word of that error is tried: it is a parameter unless it is rejected in the same way.
func parameters(t *testing.T, client *http.Client, routes []string) []string {
	rejection := func(path, name string) string {
		resp, err := client.Get("http://localhost" + wildcard.ReplaceAllString(path, "n1") + "?" + name + "=")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusBadRequest {
			return ""
		}
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(body)
	}
	const unknown = "zzzzzzzz"
	message, word := regexp.MustCompile(`(\\"|[^"])*`+unknown+`(\\"|[^"])*`), regexp.MustCompile(`[a-z][a-z0-9_-]*`)
	var lines []string
	for _, route := range routes {
		path, ok := strings.CutPrefix(route, "GET ")
		if !ok {
			continue
		}
		body := rejection(path, unknown)
		for _, name := range distinct(word.FindAllString(body, -1)) {
			if !strings.Contains(rejection(path, name), strings.ReplaceAll(message.FindString(body), unknown, name)) {
				lines = append(lines, route+"?"+name)
			}
		}
	}
	// Open routes ignore unknown parameters, so only a bad value shows theirs.
	if rejection("/readyz", "voter="+unknown) != "" {
		lines = append(lines, "GET /readyz?voter")
	}
	return lines
}

func startNode(t *testing.T) *gossip.Node {
	t.Helper()
	cfg := gossip.Local()
	cfg.Name, cfg.Bind, cfg.Port = "n1", "127.0.0.1", 0
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

// serve runs an API on a unix socket and returns its address, as the program
// takes it, and a client for it.
func serve(t *testing.T, run func(context.Context, net.Listener) error) (address string, client *http.Client) {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "api.sock")
	ln, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx, ln) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	return "unix:" + socket, &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

// noFaults is a kernel that is left alone.
type noFaults struct{ sidecar.Table }

func (noFaults) Active() []kernelfault.Active { return nil }
func (noFaults) Close() error                 { return nil }
