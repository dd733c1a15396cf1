package services

import "testing"

// With an instance, its copy of the drain would count instead.
func TestDrainOfANodeWithoutInstancesIsAClientChange(t *testing.T) {
	if !(Kept{Drain: &Drain{}}).HasClientChanges() {
		t.Error("the drain would be discarded without a report")
	}
}
