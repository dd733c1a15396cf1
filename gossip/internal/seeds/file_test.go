package seeds

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

type oneName struct{ Resolver }

func (oneName) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if host != "n1" {
		return nil, errors.New("no such host")
	}
	return []netip.Addr{netip.MustParseAddr("127.0.0.9")}, nil
}

func TestSeedFile(t *testing.T) {
	for _, tc := range []struct{ text, addrs, problem string }{
		{"127.0.0.1\n127.0.0.2:99\n[::1]:5\nn1", "[127.0.0.1:7946 127.0.0.2:99 127.0.0.9:7946 [::1]:5]", "<nil>"},
		{"\ufeff# comment\r\n127.0.0.1\t127.0.0.2, # more\r\n\r\n", "[127.0.0.1:7946 127.0.0.2:7946]", "<nil>"},
		{"127.0.0.1\n127.0.0.2:x\n", "[127.0.0.1:7946]", "line 2 has an entry"},
		{"gone\n127.0.0.1", "[127.0.0.1:7946]", `"gone" cannot be resolved`},
		{"[\n \"127.0.0.1\"\n]", "[]", "line 2 has an entry"},
		{"file:seeds", "[]", "line 1 has an entry"},
		{"# nothing yet\n", "[]", "lists no address"},
		{strings.Repeat("\n", maxFileSize+1), "[]", "cannot read the seed file"},
	} {
		file := filepath.Join(t.TempDir(), "seeds")
		if err := os.WriteFile(file, []byte(tc.text), 0o600); err != nil {
			t.Fatal(err)
		}
		seed, err := Parse("file:"+file, 7946)
		if err != nil {
			t.Fatal(err)
		}
		addrs, err := Resolve(t.Context(), oneName{}, seed, netip.Addr{})
		slices.SortFunc(addrs, netip.AddrPort.Compare)
		if fmt.Sprint(addrs) != tc.addrs || !strings.Contains(fmt.Sprint(err), tc.problem) {
			t.Errorf("%.60q: %v, %v", tc.text, addrs, err)
		}
	}
}

func TestFileSeedForms(t *testing.T) {
	for text, want := range map[string]Seed{
		"file:/a/b": {File: "/a/b", Port: 1}, "file:///a/b": {File: "/a/b", Port: 1}, "file:seeds": {File: "seeds", Port: 1},
		"file:7946": {Host: "file", Port: 7946}, "file": {Host: "file", Port: 1}, "file:": {},
	} {
		if got, err := Parse(text, 1); got != want || (err != nil) != (want == Seed{}) {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
}
