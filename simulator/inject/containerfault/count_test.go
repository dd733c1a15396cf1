package containerfault

import (
	"strings"
	"testing"
)

func TestDetours(t *testing.T) {
	db := Target{Name: "db", Ports: map[string]string{"8080": "80"}}
	app := Target{Name: "app", Ports: map[string]string{"9000": "8080"}}
	for name, c := range map[string]struct {
		p    Partition
		want string // the start of the first reason
	}{
		"a published number": {Partition{Ports: []uint16{8080}, Targets: []Target{db}}, "8080 is a published port of db"},
		"another container has that port": {
			Partition{Ports: []uint16{8080}, Targets: []Target{db, app}}, "calls through the host's published ports (8080 9000)"},
		"the host is in a group": {
			Partition{Groups: [][]string{{HostName}, {"db"}}, Targets: []Target{db}}, "@host is the Docker engine's host"},
	} {
		if got := strings.Join(c.p.Detours(), "; "); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}
