package trace

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// ErrNoSuspicion is returned by Tell when the trace has no suspicion to tell.
var ErrNoSuspicion = errors.New("the trace has no such suspicion")

// Tell writes the story of one suspicion of a member, or of any if member is empty: the one with the first false
// positive, or else with the first verdict, or else the one that spread furthest. It returns the suspected member. The
// story's length does not depend on the size of the cluster.
func Tell(w io.Writer, r io.Reader, member string) (string, error) {
	g := NewLog(nil)
	var verdicts []Line
	err := Read(r, func(l Line) error {
		g.Add(l)
		if l.Kind == "failed" {
			verdicts = append(verdicts, l)
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	all := g.suspicions()
	byRank := ranked(all)
	i := slices.IndexFunc(byRank, func(s *suspicion) bool { return member == "" || g.names[s.subject] == member })
	if i < 0 && g.truncated {
		return "", fmt.Errorf("%w before it reached its size limit", ErrNoSuspicion)
	}
	if i < 0 {
		return "", ErrNoSuspicion
	}
	s := byRank[i]
	var b strings.Builder
	if e, found := s.verdict(); found {
		k := slices.IndexFunc(verdicts, func(l Line) bool {
			return l.T == e.at && g.node(l.Observer) == e.observer && g.node(l.Subject) == e.subject
		})
		b.WriteString(verdictText(verdicts[k], verdicts) + "\n")
	}
	b.WriteString(g.describe(s).String())
	if g.truncated {
		b.WriteString("The trace reached its size limit, so later steps and nodes may be missing.\n")
	}
	var others []string
	for _, other := range all {
		if other.subject != s.subject {
			others = append(others, g.names[other.subject])
		}
	}
	if len(all) > 1 {
		b.WriteString("\n")
	}
	if own := len(all) - len(others); own > 1 {
		fmt.Fprintf(&b, "This is one of %d suspicions of %s.\n", own, g.names[s.subject])
	}
	if len(others) > 0 {
		fmt.Fprintf(&b, "Other suspected members: %s.\n", enumerate(distinct(others)))
	}
	_, err = io.WriteString(w, b.String())
	return g.names[s.subject], err
}
