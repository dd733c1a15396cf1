//go:build unix

package agent

import (
	"bytes"
	"os"
	"testing"
)

// A field that is no longer read is missing when the content is saved again.
func TestSamplesOfReleases(t *testing.T) {
	for file, saveAgain := range map[string]func([]byte) ([]byte, error){
		"identity": func(data []byte) ([]byte, error) {
			var id identity
			if err := unseal(identityKind, identityVersion, data, &id); err != nil {
				return nil, err
			}
			return seal(identityKind, identityVersion, id)
		},
		"members.snapshot": func(data []byte) ([]byte, error) {
			s, err := decodeSnapshot(data)
			if err != nil {
				return nil, err
			}
			return s.encode()
		},
	} {
		releases := []string{"0.4.0", "0.6.0", "0.7.0"}
		if file == snapshotName {
			releases = append(releases, "0.6.0/pruned", "0.8.0")
		}
		for _, release := range releases {
			data, err := os.ReadFile("../test/promises/testdata/old/" + release + "/" + file)
			if err != nil {
				t.Fatal(err)
			}
			if again, err := saveAgain(data); err != nil || !bytes.Equal(again, data) {
				t.Errorf("%s of %s (%v) was:\n%s\nand is:\n%s", file, release, err, data, again)
			}
		}
	}
}
