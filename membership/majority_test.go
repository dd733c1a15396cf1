package membership

import "testing"

func TestOneSideHasTheMajority(t *testing.T) {
	const most = 7
	for i := range most * most * most * most {
		here, there, spotHere, spotThere := i%most, i/most%most, i/most/most%most, i/most/most/most
		s := side{here + spotHere, here + there + spotHere + spotThere, here, here + there}
		if s.majority() && (s.rest().majority() || s.minority()) {
			t.Fatalf("%+v is not the only majority", s)
		}
		if here >= minPermanent && there <= 1 && !s.majority() {
			t.Fatalf("%+v has lost the majority with its ephemeral members", s)
		}
	}
}
