package swim_test

import (
	"context"
	"net/netip"
	"os"
	"strings"
	"testing"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/internal/swim"
	"heartbeat/membership"
)

type detectorHost struct {
	component.Host
	detector *swim.Detector
}

func (h detectorHost) View() *membership.View          { return h.detector.View() }
func (h detectorHost) Go(f func(context.Context)) bool { return h.detector.Go(f) }

// An operator who has already set network.advertise to the current address must not be told to do so.
func TestCurrentAddressIsOfferedOnlyIfItWasSelected(t *testing.T) {
	d := swim.StartWithAdvice(t, netip.MustParseAddr("192.0.2.7"))
	own := d.Address().Addr().String()
	for advertise, remedy := range map[string]string{
		"":  "192.0.2.7 there, or to " + own + " if that is intended, and restart the agent",
		own: "192.0.2.7 there and restart the agent",
	} {
		joiner := joining.New(detectorHost{detector: d}, d, nil, joining.Config{Advertise: advertise})
		problems := joiner.Component().Problems()
		if len(problems) != 1 || problems[0].Code != "address_on_other_network" {
			t.Fatalf("the problems are %+v", problems)
		}
		p := problems[0]
		message := os.Expand(component.ProblemTypes[p.Code].Message, func(name string) string { return p.Args[name] })
		if !strings.HasSuffix(message, "set network.advertise to "+remedy) {
			t.Errorf("network.advertise is %q: the message is %q", advertise, message)
		}
	}
}
