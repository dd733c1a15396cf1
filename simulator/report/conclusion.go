package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

// comparisonBanner says in a line for each other arm how it differs from the first. Engines should not differ at all.
func comparisonBanner(c *result.Comparison) *banner {
	if len(enginesOf(c.Arms)) > 1 {
		return enginesBanner(c)
	}
	var lines, kinds []string
	o := overviewOf(c)
	for i := 1; i < len(c.Arms); i++ {
		line, own := o.changes(i)
		lines, kinds = append(lines, clean(line)), append(kinds, own...)
	}
	b := &banner{Kind: "warn", Text: cmp.Or(strings.Join(lines, "\n"), "only one arm has run")}
	switch better, worse := slices.Contains(kinds, "good"), slices.Contains(kinds, "bad"); {
	case better && !worse:
		b.Kind = "good"
	case worse && !better:
		b.Kind = "bad"
	}
	return b.unlessIncomplete(c.Arms, c.Partial)
}

// enginesBanner answers whether engines tell the same story.
func enginesBanner(c *result.Comparison) *banner {
	real, brokenOff := 0, abortedRuns(c.Arms)
	for i := range c.Against {
		for _, r := range c.Against[i].Rows {
			if r.Real {
				real++
			}
		}
	}
	sum, complete := viewsInAll(c.FinalViews)
	views := fmt.Sprintf("final views equal in %d of %s", sum.Equal, many(sum.Compared, "seed"))
	switch {
	case !complete:
		views = "final views not compared"
	case sum.Equal == sum.Compared:
		views = "final views equal in all " + many(sum.Compared, "seed")
	}
	switch {
	case real > 0:
		return &banner{Kind: "warn", Word: "the engines differ", Text: many(real, "significant difference") + " after Holm's correction; " + views}
	case sum.Equal < sum.Compared:
		return &banner{Kind: "warn", Word: "the engines differ", Text: views + "; no other significant difference"}
	case c.Partial:
		return &banner{Kind: "warn", Word: "partial", Text: "interrupted; no significant difference so far; " + views}
	case !complete:
		return &banner{Kind: "warn", Word: "inconclusive", Text: views}
	case brokenOff > 0:
		return &banner{Kind: "warn", Word: many(brokenOff, "run") + " aborted", Text: "no significant difference in the remaining runs; " + views}
	case seedsNeeded(c) > 0:
		return &banner{Kind: "warn", Word: "too few seeds", Text: views + "; no other difference can be significant with this few seeds"}
	}
	return &banner{Kind: "good", Word: "the engines agree", Text: "no significant difference; " + views}
}

// viewsInAll adds up the final views of all engines against the first: a seed
// counts once for each. It is complete when each was compared in a seed.
func viewsInAll(all []oracle.FinalViews) (sum oracle.FinalViews, complete bool) {
	complete = len(all) > 0
	for i := range all {
		sum.Compared += all[i].Compared
		sum.Equal += all[i].Equal
		complete = complete && all[i].Compared > 0
	}
	return sum, complete
}

// seedsNeeded returns the number of seeds with which differences can be significant, or 0 if the arms have enough.
func seedsNeeded(c *result.Comparison) (needed int) {
	for i := range c.Against {
		if _, _, seeds, few := c.Against[i].Fewest(); few {
			needed = max(needed, seeds)
		}
	}
	return needed
}

// chanceNote warns of too few seeds. It is empty if there are enough.
func chanceNote(c *result.Comparison) string {
	const usual = 12 // more seeds make more measures differ, which raises the number that is needed
	if needed := seedsNeeded(c); needed > 0 {
		return fmt.Sprintf("Too few runs to rule out chance: add --seeds 1-%d.", max(needed, usual))
	}
	return ""
}

// fewNote says that there are too few seeds to show a difference within them;
// empty when there are enough.
func fewNote(c *oracle.Comparison) string {
	p, rows, seeds, few := c.Fewest()
	if !few {
		return ""
	}
	return fmt.Sprintf("With %s, no paired difference can be significant: p cannot be below %.2g, and the correction multiplies it by %d for the %s. Use at least %s.",
		many(c.RunsA, "seed"), p, rows, many(rows, "row"), many(seeds, "seed"))
}

// againstNote says how to read the table of two arms.
func againstNote(c *oracle.Comparison) string {
	text := fmt.Sprintf("%d vs. %s", c.RunsB, many(c.RunsA, "run"))
	if c.Paired {
		text += " with the same seeds. Values are medians over the runs, and the change is the median of the per-seed differences. For counts and shares, values are means, and the change is their difference."
	} else {
		text += " with different seeds. Values are medians over the runs, or means for counts and shares. The change is their difference."
	}
	return text + " Significant means p < 0.05 after Holm's correction for all rows."
}
