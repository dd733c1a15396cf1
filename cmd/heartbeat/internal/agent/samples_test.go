//go:build unix

package agent

import (
	"bytes"
	"os"
	"testing"
)

// A field that is no longer read is missing when the content is saved again.
func TestSamplesOfReleases(t *testing.T) {
	for _, release := range []string{"0.4.0", "0.6.0", "0.7.0", "0.9.0", "0.10.0", "0.11.0", "0.12.0"} {
		data, err := os.ReadFile("../test/promises/testdata/old/" + release + "/identity")
		if err != nil {
			t.Fatal(err)
		}
		var id identity
		if err := unseal(identityKind, identityVersion, data, &id); err != nil {
			t.Fatal(err)
		}
		if again, err := seal(identityKind, identityVersion, id); err != nil || !bytes.Equal(again, data) {
			t.Errorf("the identity of %s (%v) was:\n%s\nand is:\n%s", release, err, data, again)
		}
	}
}
