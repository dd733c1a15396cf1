package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/diagnosis/partition"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

func (a *app) partitionsCmd() *cli.Command {
	return &cli.Command{
		Name: "partitions", Category: categoryAsk,
		Usage: "compare the members' views to find network partitions",
		Description: "It prints the groups and relays of a partial partition. A complete one looks like a crash\n" +
			"from one side, so give agents of both sides (repeat --address).\n" +
			"The first agent also asks every live member (a random 512 in larger clusters) for a digest\n" +
			"of its view. Equal digests mean equal names, addresses and tags. Digests differ for a second\n" +
			"or two after every change.\n" +
			"Exits with 1 if running members do not or may not reach each other, if views differ, or if a\n" +
			"live member does not respond. Failed members alone do not cause that.",
		Flags:  []cli.Flag{formatFlag(formatTable, formatJSON, formatYAML)},
		Action: a.partitions,
	}
}

func (a *app) partitions(ctx context.Context, c *cli.Command) error {
	apis, err := newClients(c)
	if err != nil {
		return err
	}
	replicas, err := replicaClients(ctx, c)
	if err != nil {
		a.note("the replicas of the service node are not queried: %s", clean(err.Error()))
	}
	given := len(apis)
	apis = append(apis, replicas...)
	views, errs := make([]*httpapi.Members, len(apis)), make([]error, len(apis))
	var asking sync.WaitGroup
	for i, api := range apis {
		defer api.Close()
		asking.Go(func() {
			view, err := api.Members(ctx, httpapi.Filter{})
			if errs[i] = explain(ctx, api, err); err == nil {
				views[i] = view
			}
		})
	}
	asking.Wait()
	first := slices.Index(errs, nil)
	if first < 0 {
		return errs[0]
	}
	var incomplete error
	for i, err := range errs {
		if err == nil {
			continue
		}
		a.note("%s", clean(err.Error()))
		if i < given { // a paused replica is only a failed member
			incomplete = errors.New("not all of the given agents responded")
		}
	}
	finding := partition.Diagnose(views)
	if finding.Kind != partition.Complete && finding.Kind != partition.Separate {
		// Without the status, the finding rests on the views alone and says so.
		if status, err := apis[first].Status(ctx); err == nil {
			finding = finding.With(status)
		}
	}
	if finding.Incomplete {
		incomplete = &failure{code: exitFailed, err: errors.New("it is not known yet who reaches whom"),
			hint: "retry in a few seconds, or query other nodes too by repeating --address"}
	}
	return cmp.Or(a.showPartitions(ctx, c, apis[first], finding), incomplete)
}

// showPartitions prints the finding. Unless that is a partition, it also prints the digests that one agent collects.
func (a *app) showPartitions(ctx context.Context, c *cli.Command, api *httpapi.Client, finding partition.Finding) error {
	var split error
	if finding.Divided() {
		split = &failure{code: exitFailed, err: errors.New("some running members do not reach each other"),
			hint: "run `heartbeat links --probe` on each side to test the links"}
	}
	format := c.String("format")
	if split != nil && format == formatTable {
		return cmp.Or(a.print(findingText(a.stdout, finding)), split)
	}
	answer, err := api.Partitions(ctx)
	if err != nil && split == nil {
		return explain(ctx, api, err)
	}
	if format != formatTable {
		err = a.document(format, struct {
			*httpapi.Partitions
			Finding partition.Finding `json:"finding"`
		}{answer, finding})
	} else {
		headline := findingText(a.stdout, finding)
		if headline != "" {
			headline += "\n"
		}
		err = a.print(headline + partitionsTable(a.stdout, answer).String() + partitionsText(answer))
		a.noteCondition(ctx, api, answer.Node, answer.Condition)
	}
	if err = cmp.Or(err, split); err != nil {
		return err
	}
	return disagreement(answer)
}

func findingText(term *terminal, f partition.Finding) string {
	if f.Summary == "" {
		return ""
	}
	var t *table
	switch f.Kind {
	case partition.Complete, partition.Separate:
		t = newTable(term, "GROUP", "NODES", "NAMES")
		for i, names := range f.Groups {
			t.add(plain(fmt.Sprint(i+1)), plain(fmt.Sprint(len(names))), plain(someNames(names)))
		}
		if len(f.Missing) > 0 {
			t.add(plain("unknown"), plain(fmt.Sprint(len(f.Missing))), plain(someNames(f.Missing)))
		}
	case partition.Partial:
		if !f.Grouped {
			return clean(f.Summary) + "\n"
		}
		t = newTable(term, "CUT", "GROUP", "NODES", "NAMES")
		for i, cut := range f.Cuts {
			for k, names := range [][]string{cut.From, cut.To, cut.Relays} {
				role := []string{"from", "to", "relays"}[k]
				t.add(plain(fmt.Sprint(i+1)), plain(role), plain(fmt.Sprint(len(names))), plain(someNames(names)))
			}
		}
	default:
		return clean(f.Summary) + "\n"
	}
	return clean(f.Summary) + "\n\n" + t.String()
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
		return &failure{code: exitFailed, err: fmt.Errorf("%d of %s did not answer", len(p.Silent), words.Count(others+len(p.Silent)+len(p.NoDigest), "member")),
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
	t := newTable(term, "VIEW", "VIEW SIZE", "NODES", "NAMES")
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
	names = slices.SortedFunc(slices.Values(names), words.Compare)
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
	if disagreement(p) == nil && len(p.Failed)+len(p.NoDigest)+p.NotAsked == 0 {
		text += "All members responded with the same view.\n"
	}
	return text
}
