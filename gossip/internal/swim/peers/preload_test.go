package peers

import (
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/hashicorp/memberlist"
)

// doorman admits every member but "stranger", and records the joins.
type doorman struct {
	memberlist.EventDelegate
	joined []string
}

var errStranger = errors.New("a stranger")

func (d *doorman) NotifyAlive(m *memberlist.Node) error {
	if m.Name == "stranger" {
		return errStranger
	}
	return nil
}

func (d *doorman) NotifyJoin(m *memberlist.Node) { d.joined = append(d.joined, m.Name) }

func TestPreload(t *testing.T) {
	door, cfg := &doorman{}, memberlist.DefaultLANConfig()
	cfg.Name, cfg.Transport = "self", new(memberlist.MockNetwork).NewTransport("self")
	cfg.Alive, cfg.Events, cfg.LogOutput = door, door, io.Discard
	cfg.ProbeInterval, cfg.GossipInterval, cfg.PushPullInterval = 0, 0, 0
	list, err := memberlist.Create(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()

	var members []memberlist.Node
	for i, name := range []string{"a", "self", "b", "a", "stranger"} {
		members = append(members, memberlist.Node{Name: name, Addr: net.IP{10, 0, 0, byte(i)}, Port: 7946})
	}
	if err := Preload(list, members, 1); !errors.Is(err, errStranger) {
		t.Errorf("got %v, want the delegate's refusal", err)
	}
	var listed []string
	for _, m := range list.Members() {
		listed = append(listed, m.Name)
	}
	slices.Sort(listed)
	if !slices.Equal(listed, []string{"a", "b", "self"}) || !slices.Equal(door.joined, []string{"self", "a", "b"}) {
		t.Errorf("memberlist lists %v, and reported the joins of %v", listed, door.joined)
	}
}
