package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

func (a *app) leadsCmd() *cli.Command {
	return &cli.Command{
		Name: "leads", Category: categoryAsk,
		Usage: "show the leaders, candidates and last job results, and whether the voters respond",
		Flags: []cli.Flag{formatFlag(formatTable, formatJSON, formatJSONL, formatYAML, formatNames)},
		Action: a.ask(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			all, err := api.Leads(ctx)
			if err != nil {
				return err
			}
			names := make([]string, len(all.Leads))
			for i, l := range all.Leads {
				names[i] = l.Name
			}
			if err := printList(a, c.String("format"), all, all.Leads, names, func() *table { return a.leadsTable(all) }); err != nil {
				return err
			}
			if len(all.Voters) == 0 {
				a.note("%s", a.noVoters(ctx, c, api))
			} else if len(names) == 0 {
				a.note("there are no leads yet: `heartbeat lead run NAME -- COMMAND` creates one")
			}
			for _, l := range all.Leads {
				if l.Reason != "" && l.Cause != httpapi.LeadCauseNoVoters {
					a.note("%s has no leader: %s", clean(l.Name), clean(l.Reason))
				}
				if why := unableHosts(l); why != "" && !strings.Contains(l.Reason, why) {
					a.note("%s: %s", clean(l.Name), clean(why))
				}
			}
			for _, v := range all.Voters {
				if v.Reason != "" {
					a.note("voter %s: %s", clean(v.Name), clean(v.Reason))
				}
			}
			return nil
		}),
	}
}

func (a *app) leadsTable(all *httpapi.LeadsAnswer) *table {
	columns := []string{"LEAD", "HOLDER", "TERM", "SINCE", "VOTERS", "WAITING"}
	sets := slices.ContainsFunc(all.Leads, func(l httpapi.Lead) bool { return len(l.Eligible) > 0 })
	jobs := slices.ContainsFunc(all.Leads, func(l httpapi.Lead) bool { return l.Run != nil || l.Schedule != "" })
	if sets {
		columns = append(columns, "ELIGIBLE")
	}
	if jobs {
		columns = append(columns, "LAST RUN")
	}
	t := newTable(a.stdout, columns...)
	answer, silent := 0, []string{}
	for _, v := range all.Voters {
		if v.Answers {
			answer++
		} else {
			silent = append(silent, clean(v.Name))
		}
	}
	voters := fmt.Sprintf("%d of %d", answer, len(all.Voters))
	for _, l := range all.Leads {
		waiting := clean(strings.Join(l.Waiting, ", "))
		if len(silent) > 0 && answer <= len(all.Voters)/2 {
			waiting += fmt.Sprintf(" (%s %s not answer %s)", listed(silent), map[bool]string{true: "does", false: "do"}[len(silent) == 1], clean(all.Node))
		}
		holder, term, since := cmp.Or(clean(l.Holder), "none"), "", ""
		if l.Holder != "" {
			term = fmt.Sprint(l.Term)
		}
		if l.Since != nil {
			since = ago(a.now(), *l.Since)
		}
		row := []cell{plain(clean(l.Name)), plain(holder), plain(term), plain(since), plain(voters), plain(waiting)}
		if sets {
			row = append(row, plain(clean(strings.Join(l.Eligible, ", "))))
		}
		if jobs {
			row = append(row, plain(clean(cmp.Or(a.lastRun(l.Run), firstRun(l)))))
		}
		t.add(row...)
	}
	return t
}

// unableHosts says why hosts that have declared the lead are not candidates, or fail as leaders.
func unableHosts(l httpapi.Lead) string {
	var reasons []string
	nodes := map[string][]string{}
	for _, h := range l.Hosts {
		if h.Reason != "" && nodes[h.Reason] == nil {
			reasons = append(reasons, h.Reason)
		}
		nodes[h.Reason] = append(nodes[h.Reason], h.Node)
	}
	for i, reason := range reasons {
		reasons[i] = "on " + listed(nodes[reason]) + ", " + reason
	}
	return strings.Join(reasons, "; ")
}

func firstRun(l httpapi.Lead) string {
	switch {
	case l.Missed != nil:
		return "none; the run of " + l.Missed.Format(time.RFC3339) + " is overdue"
	case l.Schedule != "":
		return "none yet"
	}
	return ""
}

func (a *app) lastRun(r *httpapi.LeadRun) string {
	if r == nil || r.Started == nil {
		return ""
	}
	text := r.State
	if r.ExitCode != nil && *r.ExitCode != 0 {
		text += fmt.Sprintf(" (exit code %d)", *r.ExitCode)
	}
	text += " on " + r.Node
	if r.Ended != nil {
		text += " " + ago(a.now(), *r.Ended)
	} else {
		text += ", started " + ago(a.now(), *r.Started)
	}
	if r.StartedBy != "" && r.StartedBy != "anonymous" {
		text += " (" + r.StartedBy + ")"
	}
	if r.ID != "" {
		text = r.ID + ": " + text
	}
	if r.Overdue {
		text += "; the next run is overdue"
	}
	return text
}

// noVoters says what makes voters: a line that can be copied, with the members that are up. A node that is still looking for its cluster shall make none.
func (a *app) noVoters(ctx context.Context, c *cli.Command, api *httpapi.Client) string {
	if s, err := api.Status(ctx); err == nil {
		if i := slices.IndexFunc(s.Problems, func(p httpapi.StatusProblem) bool { return p.Code == "voters_pending" }); i >= 0 {
			return "there are no voters yet: " + clean(s.Problems[i].Message)
		}
	}
	names := []string{"NAME"}
	if view, err := api.Members(ctx, httpapi.Filter{States: []string{"alive"}}); err == nil && len(view.Members) > 0 {
		if ready, err := api.Ready(ctx); err == nil && !ready.Ready && len(view.Members) == 1 {
			return fmt.Sprintf("%s has not joined a cluster yet and knows no voters: %s", clean(view.Node), clean(ready.Reason))
		}
		names = names[:0]
		for _, m := range view.Members {
			if !slices.ContainsFunc([]rune(m.Name), isSpecial) {
				names = append(names, m.Name)
			}
		}
		if len(names) >= 3 {
			names = names[:3]
		} else {
			names = names[:min(len(names), 1)]
		}
	}
	line := "heartbeat lead voters " + strings.Join(append(names, "--new"), " ")
	if c.IsSet(flagAddress) {
		line += " --" + flagAddress + " " + quoted(api.Address())
	}
	if len(names) < 3 {
		return "there are no voters yet. High availability needs three, so join more hosts first. " +
			"If all leads may stop with one host, as in a test, run: " + line
	}
	return "there are no voters yet. Bootstrap them once for the whole cluster: " + line
}
