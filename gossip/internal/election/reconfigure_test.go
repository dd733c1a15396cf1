package election

import (
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

func TestReconfigurationKeepsALiveMajority(t *testing.T) {
	const three, five = "n1 n2 n3", "n1 n2 n3 n4 n5"
	for i, tc := range []struct {
		from, dead, to string
		cut            string // reaches only the operator's node
		refusal        string
	}{
		{from: three, dead: "n3", to: "n3", refusal: "without n3, no majority"},
		{from: five, dead: "n4 n5", to: "n1 n4 n5", refusal: "without n4 and n5, no majority"},
		{from: three, dead: "n3", to: "n1 n3 n4", cut: "n4", refusal: "not ready"},
		{from: "n1", to: three, cut: "n2", refusal: "not ready"},
		{from: three, dead: "n4", to: "n1 n2 n4", refusal: "n4 is not a live member"},
		{from: five, dead: "n4 n5", to: "n1"},
		{from: five, dead: "n1 n2", to: "n5"},
		{from: five, dead: "n4 n5", to: "n1 n2 n4"},
		{from: five, dead: "n1 n2", to: "n1 n5 n6"},
		{from: three, dead: "n3", to: five},
	} {
		t.Run(tc.from+" to "+tc.to, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			withVoters(t, func(t *testing.T, c *cluster) {
				arrange := func(names string) error {
					return c.nodes["n6"].Arrange(t.Context(), lead.Reconfiguration{Names: strings.Fields(names)})
				}
				if err := arrange(tc.from); err != nil {
					t.Fatal(err)
				}
				for name := range strings.FieldsSeq(tc.dead) {
					c.kill(name)
				}
				c.mu.Lock()
				c.cutLinks = map[[2]string]bool{}
				for name := range strings.FieldsSeq(five) {
					c.cutLinks[[2]string{name, tc.cut}] = true
				}
				c.mu.Unlock()
				time.Sleep(5 * time.Second)
				want, err := tc.to, arrange(tc.to)
				if (err == nil) != (tc.refusal == "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
					t.Errorf("got %v, want %q", err, tc.refusal)
				}
				if tc.refusal != "" {
					want = tc.from
				}
				next(t, c.campaign("n6", lead.Terms{}), Got, time.Minute)
				var got []string
				for _, m := range c.nodes["n6"].List(t.Context()).Voters.Members {
					got = append(got, m.Name)
				}
				if slices.Sort(got); strings.Join(got, " ") != want {
					t.Errorf("the voters are %v, want %s", got, want)
				}
			})
		})
	}
}
