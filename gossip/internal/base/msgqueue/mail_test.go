package msgqueue

import "testing"

func TestBox(t *testing.T) {
	var b Box[int]
	for i := range maxWaiting + 10 {
		b.Put("n1", i)
	}
	letters := b.Take()
	if len(letters) != maxWaiting || letters[0] != (Letter[int]{"n1", 0}) || letters[maxWaiting-1].Text != maxWaiting-1 {
		t.Errorf("%d letters wait, want the first %d in order", len(letters), maxWaiting)
	}
	if b.Put("n2", 7); len(b.Take()) != 1 || len(b.Take()) != 0 {
		t.Error("a letter is taken never or twice")
	}
}
