package services

import (
	"fmt"
	"testing"

	"heartbeat/gossip/internal/services/service"
)

// Anybody in the cluster can tell of new services.
func TestChangesAreCountedByNameForSomeServicesOnly(t *testing.T) {
	var s Catalog
	for i := range 3 * maxCounted {
		s.countLocked([]service.Change{{After: &service.Instance{Body: &service.Body{Name: fmt.Sprint("s", i)}}}})
	}
	s.countLocked([]service.Change{{Before: &service.Instance{Body: &service.Body{Name: "s0"}}}})
	if len(s.changes) != maxCounted+1 || s.changes["s0"] != 2 || s.changes[Beyond] != 2*maxCounted {
		t.Errorf("%d names, %d changes of the first, %d of those beyond", len(s.changes), s.changes["s0"], s.changes[Beyond])
	}
}
