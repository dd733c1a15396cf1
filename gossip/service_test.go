package gossip

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestPostServiceSaysWhatDoesNotFit(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := start(t, quick("n1"))
		for want, s := range map[string]Service{
			"not a valid service":  {Name: "a b", State: ServicePassing},
			"not a valid instance": {Name: "web", ID: "a@b", State: ServicePassing},
			"not a host name":      {Name: "web", Host: "10.0.0.256", State: ServicePassing},
			"neither tcp nor udp":  {Name: "web", Protocol: "sctp", State: ServicePassing},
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
	})
}

func TestServicesShareTheBoard(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var saved []byte
		for _, prefix := range []string{"old", "new"} { // the second process restores a full board
			n := start(t, quick("n1"))
			if saved != nil {
				if err := n.RecallBoard(saved); err != nil {
					t.Fatal(err)
				}
			}
			for i := range MaxServices {
				post(t, n, Service{Name: prefix, ID: fmt.Sprint(prefix, i), State: ServicePassing})
			}
			if err := n.PostService(Service{Name: prefix, State: ServicePassing}); !errors.Is(err, ErrServiceLimit) {
				t.Errorf("one instance too many: %v", err)
			}
			for i := range 25 {
				if err := n.Post(fmt.Sprint(prefix, i), SlotCustom, []byte("x")); err != nil {
					t.Fatal(err)
				}
			}
			if got := len(n.Services().Of(prefix)); got != MaxServices {
				t.Errorf("%d instances are listed, want %d", got, MaxServices)
			}
			saved = n.SaveBoard()
		}
	})
}
