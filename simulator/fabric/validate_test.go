package fabric

import (
	"testing"
	"time"
)

func TestLinkValidate(t *testing.T) {
	for _, bad := range []Link{{Loss: 1.5}, {Delay: -1}, {Rate: -1}, {Reorder: 0.5}} {
		if bad.Validate() == nil {
			t.Errorf("%+v is accepted", bad)
		}
	}
	if err := (Link{Loss: 1, Reorder: 0.5, Delay: time.Millisecond}).Validate(); err != nil {
		t.Error(err)
	}
}
