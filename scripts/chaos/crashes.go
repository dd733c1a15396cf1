//go:build linux

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// panicLine matches a Go program's crash, and a recovered panic in a log.
var panicLine = regexp.MustCompile(`(?m)(^fatal error: |panic: |panic=|"panic":).{0,300}`)

func recordPanics(dir string) {
	files, err := os.ReadDir(dir)
	must(err)
	for _, file := range files {
		if file.Name() == "history.jsonl" {
			continue
		}
		log, err := os.ReadFile(filepath.Join(dir, file.Name()))
		must(err)
		if line := panicLine.Find(log); line != nil {
			record(event{Kind: kindPanic, Key: file.Name(), Text: string(line)})
		}
	}
}

// checkCrashes runs with every workload, because automatic restarts would otherwise hide a crash.
func checkCrashes(h history, f *findings) {
	round, healed := map[string]bool{}, false // the faults of the latest round
	for _, e := range h {
		switch {
		case e.Kind == kindHealed:
			healed = true
		case e.Kind == kindFault:
			if healed {
				clear(round)
			}
			round[e.Key], healed = true, false
		case e.Kind == kindExit && round["wipe-disk"] && (round["full-disk"] || round["sync-error"]) &&
			strings.Contains(e.Text, "cannot use the data directory"):
			f.note("exempt: %s could not create its data directory at %.1fs", e.Host, (e.At - h[0].At).Seconds())
		case e.Kind == kindStuck:
			f.violation("%s on %s did not stop within %v of SIGTERM", e.Key, e.Host, stopLimit)
		case e.Kind == kindPanic:
			f.violation("%s: %s", e.Key, e.Text)
		case e.Kind == kindExit && e.Key == agentUnit:
			f.violation("the agent on %s exited by itself at %.1fs: %s", e.Host, (e.At - h[0].At).Seconds(), e.Text)
		}
	}
}
