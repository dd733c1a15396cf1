package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/links"
	"heartbeat/gossip/internal/status"
	"heartbeat/membership"
)

// FeatureStatus means that the node has GET /v1/status and responds to other nodes' status requests.
const FeatureStatus = status.Name

// Status is the response to GET /v1/status.
type Status struct {
	Node    string    `json:"node"`
	Cluster string    `json:"cluster"`
	At      time.Time `json:"at"`
	// OK is true if all live members have reported, and every problem is only advice.
	OK bool `json:"ok"`
	// Summary is one line for people.
	Summary string `json:"summary"`
	// Problems are sorted by severity, worst first.
	Problems []StatusProblem `json:"problems"`
	Members  Counts          `json:"members"`
	// Reporting counts the members whose reports are included.
	Reporting int             `json:"reporting"`
	Services  []ServiceStatus `json:"services"`
	Leads     []Lead          `json:"leads"`
	Voters    []Voter         `json:"voters"`
	// Tasks are the declared leads, virtual IPs, jobs and templates.
	Tasks []TaskStatus `json:"tasks"`
	// Sessions and PendingReleases are totals over the reporting members.
	Sessions        int `json:"sessions"`
	PendingReleases int `json:"pending_releases"`
	// Headline describes the Incidents in one line. Both are empty unless links are faulty or members have failed.
	// While the node awaits its readmission, Headline also names the missing members.
	Headline  string     `json:"headline,omitempty"`
	Incidents []Incident `json:"incidents,omitempty"`
}

// StatusProblem is something that needs an operator's attention. Programs should use Code and Args, not the texts.
type StatusProblem struct {
	Code string `json:"code"`
	// Severity is critical, warning, unknown or advice.
	Severity string `json:"severity"`
	// Subject names the affected member, service, lead or file, if there is one.
	Subject string            `json:"subject,omitempty"`
	Args    map[string]string `json:"args,omitempty"`
	// Nodes are the members that have or report the problem.
	Nodes   []string `json:"nodes"`
	Message string   `json:"message"`
	// Command is the shell command to run next, on the member RunOn if that is set. It is empty if the remedy is a
	// setting, which Message names.
	Command string `json:"command"`
	RunOn   string `json:"run_on,omitempty"`
}

// ServiceStatus counts the instances of a service.
type ServiceStatus struct {
	Name     string `json:"name"`
	Total    int    `json:"total"`
	Healthy  int    `json:"healthy"`
	Draining int    `json:"draining"`
	FailOpen bool   `json:"fail_open,omitempty"`
	// Unhealthy lists the first 8 instances that are neither healthy nor draining.
	Unhealthy *UnhealthyInstances `json:"unhealthy,omitempty"`
}

// UnhealthyInstances is behind a pointer to keep ServiceStatus comparable.
type UnhealthyInstances struct {
	Instances []UnhealthyInstance `json:"instances"`
}

// UnhealthyInstance says why an instance is not healthy.
type UnhealthyInstance struct {
	Node   string `json:"node"`
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
}

// Status returns the problems of the whole cluster. The agent waits a few seconds for members that do not respond.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	return fetch[Status](ctx, c, max(c.timeout, slowTimeout), http.MethodGet, "/v1/status", nil, nil)
}

func (s *Server) statusAPI() capability {
	return capability{
		feature: FeatureStatus,
		routes:  []route{get[Status]("/v1/status", accessRead, s.getStatus)},
		metrics: []*prometheus.Desc{descProblem, descProblems},
		collect: s.collectProblems,
	}
}

// reportProblems adds what only the server knows to the node's problems.
func (s *Server) reportProblems() {
	reporter, err := componentOf[*status.Reporter](s, FeatureStatus)
	if err != nil {
		return
	}
	reporter.AddSource(func() (problems []gossip.Problem) {
		// A node that leaves on purpose is no problem of the cluster, and an unreachable address has its own code.
		info := s.cfg.Node.Info()
		if ready, reason := s.ready(true); !ready && !info.Left && info.AddressProblem == "" {
			problems = append(problems, gossip.Problem{Code: "not_ready", Args: map[string]string{"reason": reason}})
		}
		if s.openToLocalUsers() {
			problems = append(problems, gossip.Problem{Code: "api_open"})
		}
		return problems
	})
}

// surveyContext prepares a request that asks all members.
func (s *Server) surveyContext(w http.ResponseWriter, r *http.Request) (context.Context, context.CancelFunc, error) {
	if s.cfg.Node.Info().Left {
		return nil, nil, gossip.ErrLeft
	}
	if err := TakeTime(w); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), maxSlowRequest)
	return ctx, cancel, nil
}

func (s *Server) getStatus(w http.ResponseWriter, r *http.Request) error {
	reporter, err := componentOf[*status.Reporter](s, FeatureStatus)
	if err != nil {
		return err
	}
	ctx, cancel, err := s.surveyContext(w, r)
	if err != nil {
		return err
	}
	defer cancel()
	leads := LeadsAnswer{Leads: []Lead{}, Voters: []Voter{}}
	var asking sync.WaitGroup
	if k, err := s.leading(); err == nil {
		asking.Go(func() {
			// Neither a lost packet nor a routine Raft election must page anybody.
			if leads = s.leadsAnswer(ctx, k); lacksRaftLeader(leads) && wait.For(ctx, time.Second) {
				leads = s.leadsAnswer(ctx, k)
			}
		})
	}
	survey, err := reporter.Survey(ctx)
	asking.Wait()
	if err != nil {
		return err
	}
	info := s.cfg.Node.Info()
	out := Status{
		Node: info.Name, Cluster: info.Cluster, At: s.now().UTC(), Problems: []StatusProblem{},
		Members: toCounts(info.Members), Reporting: survey.Reporting, Services: s.serviceStatuses(),
		Leads: leads.Leads, Voters: leads.Voters, Sessions: survey.Sessions, PendingReleases: survey.Pending,
		Tasks: s.taskStatuses(leads.Leads),
	}
	findings := survey.Findings
	if monitor, err := componentOf[*links.Monitor](s, FeatureLinks); err == nil {
		incidents := monitor.Incidents(ctx, survey.HasHints, survey.Silent)
		if survey.HasHints && len(incidents) == 0 { // the tests have replaced the evidence that the members reported
			untested := len(survey.Silent)
			survey, err = reporter.Survey(ctx)
			if err != nil {
				return err
			}
			if len(survey.Silent) < untested { // a member that responds only now may be the faulty one
				incidents = monitor.Incidents(ctx, true, survey.Silent)
			}
		}
		dateLinkIncidents(incidents, monitor.Present())
		out.Headline, out.Incidents = toIncidents(incidents)
		findings = survey.Explained(incidents)
	}
	if waiting := survey.MajorityHeadline(); waiting != "" {
		out.Headline = strings.TrimPrefix(out.Headline+"; "+waiting, "; ")
	}
	// Only the Raft leader reports on leads and jobs, so its absence must not look like the absence of problems.
	if lacksRaftLeader(leads) {
		var names []string
		for _, l := range leads.Leads {
			names = append(names, l.Name)
		}
		unknown := gossip.Problem{Code: "leads_unknown", Args: map[string]string{"leads": strings.Join(names, ", ")}}
		findings = append(slices.Clone(findings), status.Describe(unknown, info.Name))
		for i, f := range findings {
			findings[i] = f.WithoutRaftLeader(info.Name)
		}
		status.Sort(findings)
	}
	for _, f := range findings {
		out.Problems = append(out.Problems, StatusProblem{
			Code: f.Code, Severity: string(f.Severity), Subject: f.Subject, Args: f.Args, Nodes: f.Nodes,
			Message: f.Message, Command: f.Command, RunOn: f.RunOn,
		})
	}
	out.OK, out.Summary = summarize(findings)
	if out.OK && len(out.Incidents) > 0 {
		out.OK, out.Summary = false, "status incomplete"
	}
	WriteJSON(w, out)
	return nil
}

func lacksRaftLeader(leads LeadsAnswer) bool {
	return len(leads.Voters) > 0 && !slices.ContainsFunc(leads.Voters, func(v Voter) bool { return v.Leads })
}

func summarize(findings []status.Finding) (ok bool, summary string) {
	counts := countBySeverity(findings)
	var parts []string
	switch broken := counts[component.Critical] + counts[component.Warning]; {
	case broken == 1:
		parts = append(parts, "1 problem")
	case broken > 1:
		parts = append(parts, fmt.Sprintf("%d problems", broken))
	}
	if counts[component.Unknown] > 0 {
		parts = append(parts, "status incomplete")
	}
	if len(parts) == 0 {
		return true, "no problems"
	}
	return false, strings.Join(parts, ", ")
}

func countBySeverity(findings []status.Finding) map[component.Severity]int {
	counts := make(map[component.Severity]int)
	for _, f := range findings {
		counts[f.Severity]++
	}
	return counts
}

func (s *Server) serviceStatuses() []ServiceStatus {
	out := []ServiceStatus{}
	services := s.cfg.Node.Services()
	view := s.cfg.Node.View()
	for name, instances := range services.All() {
		one := ServiceStatus{Name: name}
		one.FailOpen = slices.ContainsFunc(instances, func(i gossip.Instance) bool { return i.FailOpen })
		for _, i := range instances {
			healthy := i.Serving && !i.FailOpen
			m, _ := view.Member(i.Node)
			if m.State == membership.Left && !healthy { // a healthy one still gets traffic while its agent restarts
				continue
			}
			one.Total++
			if healthy {
				one.Healthy++
			} else if i.State == gossip.ServiceDraining {
				one.Draining++
			} else if one.Unhealthy = cmp.Or(one.Unhealthy, new(UnhealthyInstances)); len(one.Unhealthy.Instances) < 8 {
				one.Unhealthy.Instances = append(one.Unhealthy.Instances, UnhealthyInstance{i.Node, i.State.String(), i.Reason})
			}
		}
		out = append(out, one)
	}
	return out
}

var (
	descProblem  = describe("problem", "1 for each problem that this node knows.", "code", "severity", "subject")
	descProblems = describe("problems", "Number of problems that this node knows, by severity.", "severity")
)

// collectProblems asks no other node: Prometheus scrapes them all.
func (s *Server) collectProblems(m *scrape) {
	reporter, err := componentOf[*status.Reporter](s, FeatureStatus)
	if err != nil {
		return
	}
	findings := reporter.Local()
	counts := countBySeverity(findings)
	for _, severity := range component.Severities {
		m.gauge(descProblems, float64(counts[severity]), string(severity))
	}
	perCode, exported := make(map[string]int), make(map[[2]string]bool)
	for _, f := range findings {
		code, subject := validText(f.Code), validText(f.Subject)
		if perCode[code]++; perCode[code] > maxLabels {
			subject = gossip.ServicesBeyond
		}
		if series := [2]string{code, subject}; !exported[series] {
			exported[series] = true
			m.gauge(descProblem, 1, code, string(f.Severity), subject)
		}
	}
}
