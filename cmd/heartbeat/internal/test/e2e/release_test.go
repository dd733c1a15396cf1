//go:build unix

package e2e

import (
	"cmp"
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

func shell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func TestVersionHasOneSource(t *testing.T) {
	version := shell(t, "../../../../..", "scripts/package/source.sh version")
	if !regexp.MustCompile(`^\d+\.\d+\.\d+$`).MatchString(version) {
		t.Fatalf("the version is %q", version)
	}
	wantIn(t, shell(t, ".", program+" version"), "heartbeat "+version+" (")
	// Between releases, the last one has no section, but a line that names its commit.
	const newest = `grep -m1 -oE '^(##|Version) [0-9][0-9.]*' CHANGELOG.md | cut -d' ' -f2`
	if got := shell(t, "../../../../..", newest); got != version {
		t.Errorf("the newest version in CHANGELOG.md is %q, want %s", got, version)
	}
}

func TestSourceArchiveKnowsItsCommit(t *testing.T) {
	testtier.System(t)
	need(t, exec.Command("git", "rev-parse", "HEAD").Run() == nil, "git and a clone of the repository")
	dir := t.TempDir()
	const describe = "for x in version commit time; do scripts/package/source.sh $x; done"
	want := shell(t, "../../../../..", "scripts/package/source.sh version; git log -1 --format=%H | cut -c1-12; git log -1 --format=%ct")
	shell(t, "../../../../..", "git archive HEAD scripts/package cmd/heartbeat/internal/cli/version.go | tar -x -C "+dir)
	if got := shell(t, dir, describe); got != want {
		t.Errorf("the archive says:\n%s\nwant:\n%s", got, want)
	}
}

func TestPackagesAreReproducibleAndHaveLicenses(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	dir := t.TempDir()
	version := shell(t, "../../../../..", "scripts/package/source.sh version")
	buildPackages(t, filepath.Join(dir, "a"), version)
	buildPackages(t, filepath.Join(dir, "b"), version)
	shell(t, dir, "diff a/SHA256SUMS b/SHA256SUMS")
	shell(t, dir, `dpkg --compare-versions "$(dpkg-deb -f a/*.deb Version)" gt 0.0+9999.gd3755a3`)

	shell(t, dir, "dpkg-deb -x a/*.deb deb; mkdir tar; tar -C tar --strip-components=1 -xzf a/*.tar.gz")
	info, err := buildinfo.ReadFile(program)
	if err != nil || len(info.Deps) == 0 {
		t.Fatalf("the program names no modules: %v", err)
	}
	for _, prefix := range []string{"deb/usr", "tar"} {
		text, err := os.ReadFile(filepath.Join(dir, prefix, "share/doc/heartbeat/THIRD_PARTY_LICENSES"))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range info.Deps {
			if m = cmp.Or(m.Replace, m); !strings.Contains(string(text), "\n"+m.Path+" "+m.Version+": ") {
				t.Errorf("%s has no license for %s %s", prefix, m.Path, m.Version)
			}
		}
		if !strings.Contains(string(text), "Mozilla Public License") {
			t.Errorf("%s lacks the text of memberlist's license", prefix)
		}
	}
}
