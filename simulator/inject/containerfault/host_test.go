//go:build unix

package containerfault

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/inject/docker"
	"heartbeat/simulator/inject/kernelfault"
)

// The fake engine's helper reports no address of the host, as one of rootless Docker 29.5 reports no gateway.
func TestHostIsCutOrRefused(t *testing.T) {
	const (
		rootless    = `{"SecurityOptions":["name=seccomp,profile=builtin","name=rootless"]}`
		podman      = `{"Components":[{"Name":"Podman Engine"}]}`
		rootlessKit = `{"Components":[{"Name":"Engine"},{"Name":"rootlesskit","Details":{"PortDriver":%q}}]}`
	)
	for name, c := range map[string]struct {
		info, version, refusal string
		cutsGateway            bool
		userns                 string // of the helper in the host's network
	}{
		"Docker as root":  {}, // the gateway of a macvlan network is not the host
		"Podman as root":  {version: podman},
		"userns-remap":    {info: `{"SecurityOptions":["name=userns"]}`, userns: "host"},
		"rootless Docker": {info: rootless, version: fmt.Sprintf(rootlessKit, "builtin"), cutsGateway: true},
		"an earlier one":  {info: rootless, cutsGateway: true},
		"one with pasta":  {info: rootless, version: fmt.Sprintf(rootlessKit, "implicit"), refusal: `port driver "implicit"`},
		"rootless Podman": {info: `{"Rootless":true}`, version: podman, refusal: "@host with rootless Podman"},
	} {
		t.Run(name, func(t *testing.T) {
			e := &fakeEngine{info: c.info, version: c.version}
			r := Request{Groups: [][]string{{HostName}, {"a"}}, OneWay: true, Effect: kernelfault.Effect{Cut: true}, TTL: time.Minute}
			_, err := e.connect(t).Apply(t.Context(), r, "image")
			e.mu.Lock()
			defer e.mu.Unlock()
			if c.refusal != "" {
				if !strings.Contains(fmt.Sprint(err), c.refusal) || len(e.created) > 0 {
					t.Errorf("%v, with %d helpers", err, len(e.created))
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, address := range []netip.Addr{netip.MustParseAddr("192.0.2.254"), slirpHost} {
				if slices.Contains(e.peers, address) != c.cutsGateway {
					t.Errorf("the fault matches %v; want %v among them: %v", e.peers, address, c.cutsGateway)
				}
			}
			i := slices.IndexFunc(e.created, func(h docker.HostConfig) bool { return h.NetworkMode == "host" })
			if i < 0 || e.created[i].UsernsMode != c.userns || len(e.created[i].CapAdd) > 0 {
				t.Errorf("the helpers are %+v", e.created)
			}
		})
	}
}

func TestContainersOfAPodAreCut(t *testing.T) {
	e := &fakeEngine{inPod: true}
	r := Request{Groups: [][]string{{"a"}, {"b"}}, Effect: kernelfault.Effect{Cut: true}, TTL: time.Minute}
	_, err := e.connect(t).Apply(t.Context(), r, "image")
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil || e.applied != 2 || e.created[0].NetworkMode != "ns:/run/netns/n" {
		t.Errorf("%v, with %d sides applied by %+v", err, e.applied, e.created)
	}
}
