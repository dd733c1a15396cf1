package report

import (
	"fmt"
	"slices"
	"strings"

	"charm.land/lipgloss/v2"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

// comparisonBanner says whether the other arms are better or worse than the first. Engines should not differ at all.
func comparisonBanner(c *result.Comparison) *banner {
	real := 0
	for i := range c.Against {
		for _, r := range c.Against[i].Rows {
			if r.Real {
				real++
			}
		}
	}
	if len(enginesOf(c.Arms)) > 1 {
		return enginesBanner(c, real)
	}
	var sentences []string
	kinds := map[string]bool{}
	for i := range min(len(c.Against), len(c.Arms)-1) {
		found := armDifferences(c, i)
		has := func(is func(difference) bool) bool { return slices.ContainsFunc(found, is) }
		better := has(func(f difference) bool { return f.kind == "good" })
		worse := has(func(f difference) bool { return f.kind == "bad" })
		kinds["good"], kinds["bad"] = kinds["good"] || better, kinds["bad"] || worse
		relation := "does not clearly differ from"
		switch {
		case better && worse:
			relation = "is partly better and partly worse than"
		case better && has(func(f difference) bool { return f.lean > 0 }):
			relation, kinds["bad"] = "is partly better, and may be partly worse, than", true
		case worse && has(func(f difference) bool { return f.lean < 0 }):
			relation, kinds["good"] = "is partly worse, and may be partly better, than", true
		case better:
			relation = "is better than"
		case worse:
			relation = "is worse than"
		case has(func(f difference) bool { return f.word == wordDifferent }):
			relation = "is neither better nor worse than"
		}
		sentences = append(sentences, armName(&c.Arms[i+1])+" "+relation+" "+armName(&c.Arms[0]))
	}
	b := &banner{Kind: "warn", Word: "inconclusive", Text: strings.Join(sentences, "; ")}
	switch {
	case c.Partial:
		b.Word, b.Text = "partial", "interrupted; so far, "+b.Text
	case kinds["good"] && kinds["bad"]:
		b.Word = "trade-off"
	case kinds["good"]:
		b.Kind, b.Word = "good", "better"
	case kinds["bad"]:
		b.Kind, b.Word = "bad", "worse"
	case tooFew(c):
		b.Word, b.Text = "too few seeds", "no difference can be significant with this few seeds"
	}
	return b
}

// enginesBanner answers whether engines tell the same story.
func enginesBanner(c *result.Comparison, real int) *banner {
	brokenOff := 0
	for i := range c.Arms {
		brokenOff += c.Arms[i].Result.Summary.BrokenOff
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
	case tooFew(c):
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

// bannerStyle is how a terminal shows a kind of banner.
func bannerStyle(kind string) lipgloss.Style {
	switch kind {
	case "good":
		return styleGood
	case "bad":
		return styleBad
	}
	return styleWarn
}

// tooFew says that some arms have too few seeds to show any difference.
func tooFew(c *result.Comparison) bool {
	return slices.ContainsFunc(c.Against, func(a oracle.Comparison) bool { return fewNote(&a) != "" })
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
