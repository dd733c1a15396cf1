package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// majority prints the answer, and the members that count. The names are n1 to n40.
func (p *player) majority() string {
	m := p.core.View(p.now).Majority()
	words := []string{string(m.Result), string(m.Reason)}
	if m.Pair {
		words = append(words, "pair")
	}
	if !m.Unopposed() {
		words = append(words, "opposed")
	}
	stable := hashedNames(p.core.Stable())
	words = append(words, fmt.Sprint("stable=", stable))
	if shared := hashedNames(p.core.Share().Stable); !slices.Equal(shared, stable) {
		words = append(words, fmt.Sprint("shared=", shared))
	}
	if removals := p.core.Removals(); removals != nil {
		words = append(words, fmt.Sprint("removals=", formatRemovals(removals)))
	}
	peers, frozen := p.core.ViewPeers()
	if peers != nil {
		words = append(words, fmt.Sprint("peers=", peers))
	}
	if frozen {
		words = append(words, "outvoted")
	}
	if p.saves {
		words = append(words, "save")
	}
	p.saves = false
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ") + "\n"
}

func hashedNames(hashes []uint32) (names []string) {
	for i := 1; i <= 40; i++ {
		for _, hash := range hashes {
			if name := fmt.Sprint("n", i); hash == StableHash(name) {
				names = append(names, name)
			}
		}
	}
	return names
}

var removalSteps = []string{"none", "proposed", "confirmed", "over", "unknown"}

// formatRemovals writes each as NAME:EPOCH:STEP.
func formatRemovals(list []Removal) (words []string) {
	for _, e := range list {
		words = append(words, fmt.Sprintf("%s:%d:%s", hashedNames([]uint32{e.Member})[0], e.Epoch, removalSteps[e.Step]))
	}
	slices.Sort(words)
	return words
}

// removals reads the form of formatRemovals.
func (a *arguments) removals(key string) (list []Removal) {
	words, _ := a.take(key)
	for _, word := range words {
		var e Removal
		var name, step string
		if _, err := fmt.Sscan(strings.ReplaceAll(word, ":", " "), &name, &e.Epoch, &step); err != nil {
			a.t.Fatal(err)
		}
		e.Member, e.Step = StableHash(name), RemovalStep(slices.Index(removalSteps, step))
		list = append(list, e)
	}
	return list
}

func (p *player) readmission(a *arguments) string {
	absent := a.awaited()
	unaware, _ := a.take("unaware")
	a.done()
	returning := slices.DeleteFunc([]string{"n1", "n2", "n3", "n4", "n5"}, func(name string) bool {
		return !p.core.AwaitsReadmission(name)
	})
	return fmt.Sprintln("earned", cmp.Or(p.core.Readmission(absent, unaware).Tag(), "readmitted"), "returning", returning)
}

func (a *arguments) hashes(key string) (hashes []uint32) {
	names, _ := a.take(key)
	for _, name := range names {
		hashes = append(hashes, StableHash(name))
	}
	return hashes
}

// awaited takes absent members that counted in the last run, and new ones that did not.
func (a *arguments) awaited() Awaited {
	names := a.values["names"]
	uncounted, _ := a.take("new")
	return Awaited{Names: slices.Concat(names, uncounted), Stable: a.hashes("names")}
}
