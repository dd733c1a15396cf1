package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"heartbeat/gossip/httpapi"
)

func (a *app) partitionsCmd() *cli.Command {
	return &cli.Command{
		Name: "partitions", Category: categoryAsk,
		Usage: "compare the members' views to find network partitions",
		Description: "The agent asks every live member (a random 512 in larger clusters) for a digest of its\n" +
			"view, and groups the members by digest. Equal digests mean equal names, addresses and tags.\n" +
			"Digests differ for a second or two after every change. Failed members are listed but not\n" +
			"queried; during a partition they include the other side.\n" +
			"Exits with 1 if there is more than one group, or if a member does not respond.",
		Flags: []cli.Flag{formatFlag(formatTable, formatJSON, formatYAML)},
		Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
			answer, err := api.Partitions(c.Context)
			if err != nil {
				return err
			}
			if format := c.String("format"); format != formatTable {
				err = a.document(format, answer)
			} else {
				err = a.print(partitionsTable(a.stdout, answer).String() + partitionsText(answer))
				a.noteCondition(c.Context, api, answer.Node, answer.Condition)
			}
			if err != nil {
				return err
			}
			return disagreement(answer)
		}),
	}
}

// disagreement is nil when all that were asked hold the same view.
func disagreement(p *httpapi.Partitions) error {
	others := -1 // of the groups, all but the node that asked
	for _, g := range p.Groups {
		others += len(g.Nodes)
	}
	switch {
	case len(p.Groups) > 1:
		return &failure{code: exitFailed, err: errors.New("the members have different views"),
			hint: "retry in a few seconds, then compare `heartbeat members` on one node of each group"}
	case len(p.Silent) > 0:
		return &failure{code: exitFailed, err: fmt.Errorf("%d of %s did not answer", len(p.Silent), plural(others+len(p.Silent)+len(p.NoDigest), "member")),
			hint: "retry in a few seconds, when dead members will be marked failed; see `heartbeat why NAME`"}
	case !p.Agree:
		return &failure{code: exitFailed, err: fmt.Errorf("no other member reported its view to %s", clean(p.Node)),
			hint: "query other nodes too: `heartbeat partitions --address ADDRESS`"}
	}
	return nil
}

// shownNames is how many names a group's line has; JSON has all.
const shownNames = 20

func partitionsTable(term *terminal, p *httpapi.Partitions) *table {
	t := newTable(term, "DIGEST", "HOLDS", "NODES", "NAMES")
	for _, g := range p.Groups {
		sum := clean(g.Sum)
		if g.Own {
			sum += " *"
		}
		t.add(plain(sum), plain(fmt.Sprint(g.Held)), plain(fmt.Sprint(len(g.Nodes))), plain(someNames(g.Nodes)))
	}
	for _, rest := range []struct {
		what  string
		names []string
	}{{"no answer", p.Silent}, {"no digest", p.NoDigest}, {"failed, not asked", p.Failed}} {
		if len(rest.names) > 0 {
			t.add(plain(rest.what), plain("-"), plain(fmt.Sprint(len(rest.names))), plain(someNames(rest.names)))
		}
	}
	return t
}

func someNames(names []string) string {
	text := clean(strings.Join(names[:min(len(names), shownNames)], " "))
	if more := len(names) - shownNames; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func partitionsText(p *httpapi.Partitions) string {
	text := fmt.Sprintf("\n* same view as %s, the queried node\n", clean(p.Node))
	if p.NotAsked > 0 {
		text += fmt.Sprintf("%d members were not queried because of the limit; %d of them have reported no view in the last minute.\n", p.NotAsked, p.Unknown)
	}
	if len(p.Failed) > 0 {
		text += "A failed member that is still running is on the other side of a partition. Query it too.\n"
	}
	return text
}
