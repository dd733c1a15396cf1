// Licenses writes the license texts of the Go toolchain and of every module that is linked into the given packages:
//
//	licenses [-go COMMAND] FILE PACKAGE...
//
// It fails if a module has no license file.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const preface = `heartbeat contains the third-party software listed below. The source code of each module is available from the
module's path, at the version given here: run "go mod download PATH@VERSION". heartbeat does not modify these modules.
heartbeat-simulator is built with small edits to the Go standard library; see simulator/cmd/overlay in heartbeat's source.
`

var (
	licenseFile = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)([.-](txt|md|rst|[a-z]{3,}[-.0-9]*))?$`)
	noticeFile  = regexp.MustCompile(`(?i)^(notice|patents)(\.txt|\.md)?$`)
)

// module is a linked module, with the directories of its linked packages. Those may have licenses of their own.
type module struct {
	name, root string
	dirs       []string
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("licenses: ")
	goCommand := flag.String("go", "go", "the go `command`")
	if flag.Parse(); flag.NArg() < 2 {
		log.Fatal("usage: licenses [-go COMMAND] FILE PACKAGE...")
	}
	modules, err := linked(*goCommand, flag.Args()[1:])
	if err != nil {
		log.Fatal(err)
	}
	text, err := render(modules)
	if err != nil {
		log.Fatal(err)
	}
	if err := cmp.Or(os.MkdirAll(filepath.Dir(flag.Arg(0)), 0o777), os.WriteFile(flag.Arg(0), text, 0o666)); err != nil {
		log.Fatal(err)
	}
}

// linked returns Go itself and then the modules, sorted by path.
func linked(goCommand string, packages []string) ([]module, error) {
	output := func(args ...string) ([]byte, error) {
		cmd := exec.Command(goCommand, args...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", goCommand, args[0], err)
		}
		return out, nil
	}
	out, err := output("env", "-json", "GOROOT", "GOVERSION")
	var env struct{ GOROOT, GOVERSION string }
	if err = cmp.Or(err, json.Unmarshal(out, &env)); err != nil {
		return nil, err
	}
	if out, err = output(append([]string{"list", "-deps", "-json=Dir,Module"}, packages...)...); err != nil {
		return nil, err
	}
	byName := map[string]module{}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p struct {
			Dir    string
			Module *struct {
				Path, Version, Dir string
				Main               bool
				Replace            *struct{ Path, Version string }
			}
		}
		if err := list.Decode(&p); err != nil {
			return nil, err
		}
		if m := p.Module; m != nil && !m.Main {
			if m.Replace != nil {
				m.Path, m.Version = m.Replace.Path, m.Replace.Version
			}
			name := m.Path + " " + m.Version
			byName[name] = module{name, m.Dir, append(byName[name].dirs, p.Dir)}
		}
	}
	modules := []module{{name: "The Go standard library " + env.GOVERSION, root: goLicenseDir(env.GOROOT)}}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		modules = append(modules, byName[name])
	}
	return modules, nil
}

// goLicenseDir allows for distributions that move the toolchain's license. The vendored x/net has the same text.
func goLicenseDir(goroot string) string {
	if _, err := os.Stat(filepath.Join(goroot, "LICENSE")); err != nil {
		return filepath.Join(goroot, "src", "vendor", "golang.org", "x", "net")
	}
	return goroot
}

func render(modules []module) ([]byte, error) {
	out := bytes.NewBufferString(preface)
	for _, m := range modules {
		dirs := map[string]bool{m.root: true}
		for _, dir := range m.dirs {
			for ; len(dir) > len(m.root); dir = filepath.Dir(dir) {
				dirs[dir] = true
			}
		}
		licensed := false
		for _, dir := range slices.Sorted(maps.Keys(dirs)) {
			entries, err := os.ReadDir(dir)
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				isLicense := licenseFile.MatchString(e.Name())
				if e.IsDir() || !isLicense && !noticeFile.MatchString(e.Name()) {
					continue
				}
				path := filepath.Join(dir, e.Name())
				text, err := os.ReadFile(path)
				if err != nil {
					return nil, err
				}
				licensed = licensed || isLicense
				rule := strings.Repeat("=", 80)
				fmt.Fprintf(out, "\n%s\n%s: %s\n%[1]s\n\n%[4]s\n",
					rule, m.name, filepath.ToSlash(path[len(m.root)+1:]), bytes.TrimSpace(text))
			}
		}
		if !licensed {
			return nil, fmt.Errorf("%s has no license file in %s: find out its terms before you ship it", m.name, m.root)
		}
	}
	return out.Bytes(), nil
}
