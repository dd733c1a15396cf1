// Command figures is "make figures". It runs the programs that measure in virtual time, and rewrites their tables and
// plots in the manual. Every run replays exactly, so the same source and Go release give the same pages.
//
// The arguments select parts. Each part is written as soon as it is measured.
package main

import (
	"flag"
	"fmt"
	"log"
	"runtime"
	"slices"
	"time"
)

// part is a measurement that can be repeated by itself.
type part struct {
	name    string
	measure func(programs) ([]figure, error)
}

var parts = []part{
	{"small", smallClusters},
	{"detection", detection},
	{"capacity", capacity},
	{"topologies", topologies},
	{"load", idleLoad},
	{"steady", lastingConditions},
	{"third", lostThird},
	{"spread", spread},
	{"evidence", evidence}, // it copies from the other parts, so it is last
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("figures: ")
	var p programs
	flag.StringVar(&p.bin, "bin", "bin/figures", "`directory` with heartbeat, its simulator, compare and topologies")
	flag.StringVar(&p.out, "out", "reports/figures", "`directory` for the results")
	version := flag.String("version", "", "the `release` that is measured")
	flag.Parse()
	if err := run(p, *version, flag.Args()); err != nil {
		log.Fatal(err)
	}
}

func run(p programs, version string, names []string) error {
	selected, err := selectParts(names)
	if err != nil {
		return err
	}
	if err := p.checkReplay(); err != nil {
		return err
	}
	for _, part := range selected {
		began := time.Now()
		figures, err := part.measure(p)
		if err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
		label := fmt.Sprintf("Version %s, by `make figures PARTS=%s` with %s on %s.",
			version, part.name, runtime.Version(), runtime.GOARCH)
		for _, f := range figures {
			if err := f.write(label); err != nil {
				return err
			}
		}
		log.Printf("wrote %s after %v", part.name, time.Since(began).Round(time.Second))
	}
	return nil
}

func selectParts(names []string) ([]part, error) {
	if len(names) == 0 {
		return parts, nil
	}
	var known []string
	for _, p := range parts {
		known = append(known, p.name)
	}
	var selected []part
	for _, name := range names {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown part %q: choose from %v, separated by spaces", name, known)
		}
		selected = append(selected, parts[i])
	}
	return selected, nil
}
