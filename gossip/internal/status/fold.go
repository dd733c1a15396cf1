package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// maxOfKind is how many problems with one code are listed separately. More become one finding.
	maxOfKind = 10
	// maxFoldedSubjects bounds the argument similar_subjects.
	maxFoldedSubjects = 100
)

// summaries word the folded finding of a code. Other codes show their first problem and count the rest.
var summaries = map[string]struct{ message, command string }{
	"member_failed":  {"%d members have failed or are unreachable: %s", "heartbeat members --state failed"},
	"member_stopped": {"%d members have stopped and have not returned: %s", "heartbeat members --state left"},
	"member_missing": {"%d members have not been seen since the restart: %s", ""},
}

// inTurns reorders sorted findings so that every code has its first turn before any has its second. Cutting the result
// short therefore costs the most frequent codes, whatever their severity.
func inTurns(findings []Finding) []Finding {
	var turns [][]Finding
	seen := make(map[string]int)
	for _, f := range findings {
		turn := seen[f.Code]
		if seen[f.Code]++; turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], f)
	}
	return slices.Concat(turns...)
}

// tally counts, by code, the problems that did not fit into the members' reports.
type tally map[string]int

// add takes a report's problems, and returns those that are not such counts.
func (t tally) add(problems []reported) (listed []reported) {
	perCode := make(map[string]int)
	for _, p := range problems {
		perCode[p.Code]++
	}
	for _, p := range problems {
		code := p.Args["code"]
		omitted, err := strconv.ParseUint(p.Args["count"], 10, 20)
		switch {
		case p.Code != "more_problems" || perCode[code] == 0 || code == p.Code || err != nil:
			listed = append(listed, p)
		case lookup(code).PerNode:
			t[code] += int(omitted)
		default: // other members may report the same subjects
			t[code] = max(t[code], perCode[code]+int(omitted))
		}
	}
	return listed
}

// total is the number of problems with a code, of which that many are listed.
func (t tally) total(code string, listed int) int {
	if lookup(code).PerNode {
		return listed + t[code]
	}
	return max(listed, t[code])
}

// fold describes sorted findings, and replaces those of a frequent code by one. That one keeps the subject and the
// arguments of the first, so it is still a valid problem of its code.
func fold(findings []Finding, omitted tally, self string) (folded []Finding) {
	byCode := make(map[string][]Finding)
	for _, f := range findings {
		byCode[f.Code] = append(byCode[f.Code], f)
	}
	for code, kind := range byCode {
		if total := omitted.total(code, len(kind)); total > maxOfKind || total > len(kind) {
			folded = append(folded, summarize(kind, total, self))
			continue
		}
		for _, f := range kind {
			f.describe(self)
			folded = append(folded, f)
		}
	}
	slices.SortFunc(folded, compare)
	return folded
}

func summarize(kind []Finding, total int, self string) Finding {
	f := kind[0]
	f.describe(self)
	var subjects, nodes []string
	for _, other := range kind {
		subjects, nodes = append(subjects, cmp.Or(other.Subject, other.Nodes[0])), append(nodes, other.Nodes...)
	}
	slices.Sort(nodes)
	f.Nodes = slices.Compact(nodes)
	args := map[string]string{
		"similar":          strconv.Itoa(total - 1),
		"similar_subjects": strings.Join(subjects[1:min(len(subjects), 1+maxFoldedSubjects)], " "),
	}
	maps.Copy(args, f.Args)
	f.Args = args
	more := "more of this kind"
	if slices.ContainsFunc(kind, func(other Finding) bool { return other.namedFault() != f.namedFault() }) {
		more = "more faulty links, of several kinds"
	}
	if s, ok := summaries[f.Code]; ok {
		f.Message, f.Command = fmt.Sprintf(s.message, total, firstOf(subjects, total)), cmp.Or(s.command, f.Command)
	} else if f.Message += fmt.Sprintf("; %d %s", total-1, more); len(subjects) > 1 {
		f.Message += ": " + firstOf(subjects[1:], total-1)
	}
	return f
}

// firstOf lists some names of that many.
func firstOf(names []string, total int) string {
	const shown = 5
	names = names[:min(len(names), shown)]
	if total == len(names) {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), total-len(names))
}
