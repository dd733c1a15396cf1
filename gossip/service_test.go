package gossip

import (
	"strings"
	"testing"
)

func TestPostServiceSaysWhatDoesNotFit(t *testing.T) {
	n := start(t, quick("n1"))
	for want, s := range map[string]Service{
		"no name of a service": {Name: "a b", State: ServicePassing},
		"its state is lost":    {Name: "web", State: ServiceLost},
		"its state is unknown": {Name: "web"},
		"shorter tags":         {Name: "web", State: ServicePassing, Tags: map[string]string{"a": strings.Repeat("x", 5000)}},
	} {
		if err := n.PostService(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", s, err, want)
		}
	}
	if err := n.PostService(Service{Name: "web", Port: 80, State: ServicePassing, Weight: 100}); err != nil {
		t.Fatal(err)
	}
	if got := n.Services().Of("web"); len(got) != 1 || !got[0].Serving || got[0].Addr != n.Self().Addr.Addr() {
		t.Errorf("this node sees %+v", got)
	}
	if err := n.ClearService("web"); err != nil {
		t.Fatal(err)
	}
	if got := n.Services().Of("web"); got != nil {
		t.Errorf("after it was cleared there is %+v", got)
	}
}
