package service

import (
	"bytes"
	"compress/flate"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
)

// checkDeflate returns the compressed size.
func checkDeflate(t *testing.T, plain []byte) int {
	t.Helper()
	packed := deflate(plain)
	if got, err := io.ReadAll(flate.NewReader(bytes.NewReader(packed))); err != nil || !bytes.Equal(got, plain) {
		t.Fatalf("%q inflates to %q, %v", plain, got, err)
	}
	return len(packed)
}

func TestCompressedSizesDoNotDependOnTheCompiler(t *testing.T) {
	r, total := rand.New(rand.NewPCG(1, 1)), 0
	for range 1000 {
		var plain []byte
		size, letters, copies := r.IntN(1<<(6+r.IntN(9))), 1+r.IntN(256), r.IntN(20)
		for len(plain) < size {
			if len(plain) == 0 || r.IntN(100) >= copies {
				plain = append(plain, byte(r.IntN(letters)))
				continue
			}
			from := r.IntN(len(plain))
			for i := range r.IntN(1 << r.IntN(10)) {
				plain = append(plain, plain[from+i])
			}
		}
		total += checkDeflate(t, plain)
	}
	if want := 488338; total != want {
		t.Errorf("the samples take %d bytes, want %d: the size limit of definitions has moved", total, want)
	}
}

func FuzzDeflate(f *testing.F) {
	f.Add([]byte{})
	f.Add(bytes.Repeat([]byte("ab"), 40000))
	f.Add([]byte(strings.Repeat(noise(rand.New(rand.NewPCG(1, 1)), maxDistance), 3)))
	f.Fuzz(func(t *testing.T, plain []byte) { checkDeflate(t, plain) })
}
