package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) observersCmd() *cli.Command {
	return &cli.Command{
		Name: "observers", Category: categoryAsk,
		Usage:     "list a member's witnesses and recent accusers",
		ArgsUsage: "NAME",
		Description: "After a member is accused, its witnesses probe it themselves. They are listed first. They\n" +
			"are chosen from the names of the live members and the member's incarnation, so nodes with\n" +
			"different views can list different witnesses. With detector: memberlist there are none.\n" +
			"`heartbeat help words` defines the terms.",
		Flags: []cli.Flag{formatFlag(formatTable, formatJSON, formatYAML)},
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			name := c.Args().First()
			why, err := api.Story(ctx, name)
			if err != nil {
				return noSuchMember(ctx, api, name, err)
			}
			answer := observersOf(why)
			if format := c.String("format"); format != formatTable {
				return a.document(format, answer)
			}
			text := a.stdout.wrap(observersText(answer))
			if len(answer.Observers) > 0 {
				text += "\n" + observersTable(a.stdout, answer).String()
			}
			if err := a.print(text); err != nil {
				return err
			}
			a.noteCondition(ctx, api, why.Node, why.Condition)
			return nil
		}),
	}
}

// observersAnswer is who watches a member, as one node knows it.
type observersAnswer struct {
	Node      string         `json:"node"`
	Name      string         `json:"name"`
	Detector  string         `json:"detector"`
	Rules     *httpapi.Rules `json:"rules,omitempty"`
	Observers []observer     `json:"observers"`
}

type observer struct {
	Name string `json:"name"`
	// Rank counts the witnesses from 1; 0 for one that is none now.
	Rank int `json:"rank"`
	// Said is accused, testified or empty; the last word in the latest case.
	Said string     `json:"said,omitempty"`
	At   *time.Time `json:"at,omitempty"`
}

func observersOf(why *httpapi.Why) *observersAnswer {
	answer := &observersAnswer{Node: why.Node, Name: why.Name, Detector: why.Detector, Rules: why.Rules, Observers: []observer{}}
	if why.Rules != nil {
		for i, w := range why.Rules.Witnesses {
			answer.Observers = append(answer.Observers, observer{Name: w, Rank: i + 1})
		}
	}
	if why.Case != nil {
		answer.add("accused", why.Case.Accusers)
		answer.add("testified", why.Case.Testimonies)
	}
	return answer
}

func (o *observersAnswer) add(what string, said []httpapi.Statement) {
	for _, s := range said {
		i := slices.IndexFunc(o.Observers, func(other observer) bool { return other.Name == s.By })
		if i < 0 {
			i = len(o.Observers)
			o.Observers = append(o.Observers, observer{Name: s.By})
		}
		o.Observers[i].Said, o.Observers[i].At = what, &s.At
	}
}

func observersText(o *observersAnswer) string {
	name, node := clean(o.Name), clean(o.Node)
	switch {
	case o.Rules == nil:
		return fmt.Sprintf("%s is no longer in the member list of %s, so it is not probed.\n", name, node)
	case o.Rules.Quorum == 0:
		return fmt.Sprintf("On %s, memberlist alone decides about %s unless its host refuses packets: "+
			"all members probe it in turn, and accuse it if it does not answer.\n", node, name)
	case len(o.Rules.Witnesses) == 0:
		return fmt.Sprintf("%s does not know the incarnation of %s yet, so it cannot determine its witnesses.\n", node, name)
	}
	wait := ""
	if patience := time.Duration(o.Rules.PatienceMS * float64(time.Millisecond)).Round(100 * time.Millisecond); patience > 0 {
		wait = fmt.Sprintf(", and %v since the accusation (unless its host refuses packets, as after a crash)", patience)
	}
	text := fmt.Sprintf("As %s sees the members, %s has %d witnesses. A verdict needs failed probes from %d of them%s.\n",
		node, name, len(o.Rules.Witnesses), o.Rules.Quorum, wait)
	if stall := time.Duration(o.Rules.StallMS * float64(time.Millisecond)); stall > 0 {
		text += fmt.Sprintf("That is longer than for others, because %s recently recovered from a silence of %v.\n", name, stall.Round(100*time.Millisecond))
	}
	if !o.Rules.Majority {
		text += node + " cannot reach a verdict now: it sees too few members of its last stable view.\n"
	}
	return text
}

func observersTable(term *terminal, o *observersAnswer) *table {
	t := newTable(term, "NAME", "WITNESS", "SAID", "TIME")
	for _, ob := range o.Observers {
		rank, at := "-", "-"
		if ob.Rank > 0 {
			rank = fmt.Sprint(ob.Rank)
		}
		if ob.At != nil {
			at = stamp(*ob.At)
		}
		t.add(plain(clean(ob.Name)), plain(rank), styled(styleKinds, orDash(clean(ob.Said))), plain(at))
	}
	return t
}
