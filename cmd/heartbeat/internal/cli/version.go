package cli

import (
	"cmp"
	"context"
	"runtime"
	"runtime/debug"

	"github.com/urfave/cli/v3"
)

// release is the only source of the version number. scripts/package/source.sh reads this line.
const release = "0.13.0"

// The Makefile sets these through the linker. version replaces release, as for a vendor's own build.
var version, commit string

// build says what this binary was made of.
type build struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

// currentBuild takes what the linker was not told from what the Go tool has
// noted.
func currentBuild() build {
	b := build{Version: cmp.Or(version, release), Commit: commit, Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
	if info, ok := debug.ReadBuildInfo(); ok {
		dirty := ""
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				b.Commit = cmp.Or(b.Commit, s.Value)
			case s.Key == "vcs.modified" && s.Value == "true":
				dirty = "+changes"
			}
		}
		if commit == "" && b.Commit != "" {
			b.Commit += dirty
		}
	}
	b.Commit = cmp.Or(b.Commit, "unknown")
	return b
}

// id tells two builds of one version apart. The Makefile gives heartbeat-simulator the same text.
func (b build) id() string { return b.Version + "+" + b.Commit }

func (a *app) versionCmd() *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "show the version",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "json", Usage: "print JSON"}},
		Action: func(_ context.Context, c *cli.Command) error {
			b := currentBuild()
			if c.Bool("json") {
				return a.document(formatJSON, b)
			}
			return a.print("heartbeat " + b.Version + " (commit " + b.Commit + ", " + b.Go + ", " + b.OS + "/" + b.Arch + ")\n")
		},
	}
}
