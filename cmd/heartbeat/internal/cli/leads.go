package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"heartbeat/gossip/httpapi"
)

func (a *app) leadsCmd() *cli.Command {
	return &cli.Command{
		Name: "leads", Category: categoryAsk,
		Usage: "show the leaders, candidates and last job results, and whether the voters respond",
		Flags: []cli.Flag{formatFlag(formatTable, formatJSON, formatJSONL, formatYAML, formatNames)},
		Action: a.ask(func(c *cli.Context, api *httpapi.Client) error {
			all, err := api.Leads(c.Context)
			if err != nil {
				return err
			}
			names := make([]string, len(all.Leads))
			for i, l := range all.Leads {
				names[i] = l.Name
			}
			if err := printServices(a, c.String("format"), all, all.Leads, names, func() *table { return a.leadsTable(all) }); err != nil {
				return err
			}
			if len(all.Voters) == 0 {
				a.note("%s", a.noVoters(c, api))
			} else if len(names) == 0 {
				a.note("there are no leads yet: `heartbeat lead run NAME -- COMMAND` creates one")
			}
			for _, l := range all.Leads {
				if l.Reason != "" {
					a.note("%s has no leader: %s", clean(l.Name), clean(l.Reason))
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
	jobs := slices.ContainsFunc(all.Leads, func(l httpapi.Lead) bool { return l.Run != nil })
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
			row = append(row, plain(clean(a.lastRun(l.Run))))
		}
		t.add(row...)
	}
	return t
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
func (a *app) noVoters(c *cli.Context, api *httpapi.Client) string {
	names := []string{"NAME"}
	if view, err := api.Members(c.Context, httpapi.Filter{States: []string{"alive"}}); err == nil && len(view.Members) > 0 {
		if ready, err := api.Ready(c.Context); err == nil && !ready.Ready && len(view.Members) == 1 {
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
	line := "heartbeat lead voters"
	for _, name := range names {
		line += " " + name
	}
	line += " --new"
	if c.IsSet(flagAddress) {
		line += " --" + flagAddress + " " + quoted(api.Address())
	}
	return "there are no voters yet. Bootstrap them once for the whole cluster: " + line
}
