package testport

import "testing"

func TestAReservedPortIsNotGivenOutAgain(t *testing.T) {
	start := attempts.Load()
	taken := Address(t)
	attempts.Store(start) // as in another process that starts at the same port
	if again := Address(t); again == taken {
		t.Errorf("%s was reserved twice", taken)
	}
}
