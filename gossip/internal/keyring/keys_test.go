package keyring

import "testing"

func FuzzParseFile(f *testing.F) {
	f.Add([]byte(`["AAAAAAAAAAAAAAAAAAAAAA=="]`))
	f.Add([]byte(`[`))
	f.Add([]byte(`{"a":1}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		texts, err := parseFile(data)
		if err != nil {
			return
		}
		if k, err := newRing("", texts); err == nil && len(k.List()) == 0 {
			t.Error("a keyring without keys")
		}
	})
}
