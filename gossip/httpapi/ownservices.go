package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"heartbeat/gossip/usertext"
)

// OwnServices manages the services of the local agent, which clients may register and drain. Its methods must be safe
// for concurrent use. An error from NewProblem determines the HTTP response.
type OwnServices interface {
	// Register adds a service, or changes one that was registered before.
	Register(ctx context.Context, s ServiceRegistration) error
	// Remove deregisters a service.
	Remove(ctx context.Context, name string) error
	// Beat passes a service's TTL check, and creates the service if needed. every is the TTL; 0 keeps the previous one.
	// tags replace the earlier tags unless they are nil.
	Beat(ctx context.Context, name string, every time.Duration, tags map[string]string) error
	// Drain stops new traffic to a service, or to all of the node's services if name is empty.
	Drain(ctx context.Context, name string, d Drain) (DrainAnswer, error)
	// Undrain ends a drain, and returns the names of the services that were drained.
	Undrain(ctx context.Context, name string) ([]string, error)
}

// TTLChecks is an optional extension of OwnServices.
type TTLChecks interface {
	// FailTTL is like Beat, but the check fails until the next Beat.
	FailTTL(ctx context.Context, id string, every time.Duration, tags map[string]string, message string) error
	// ClearTTL removes a TTL check that a Beat added, and keeps the instance.
	ClearTTL(ctx context.Context, id string) error
}

// Drain says how a service is drained.
type Drain struct {
	For     time.Duration // after which it ends by itself; 0: never
	Wait    bool          // wait until all live members know
	Message string        // why, for people
}

// ServiceRegistration is the body of POST /v1/services. Omitted fields have the same defaults as in a service file.
type ServiceRegistration struct {
	Name    string            `json:"name"`
	Address string            `json:"address,omitempty"`
	Port    int               `json:"port,omitempty"`
	Weight  *int              `json:"weight,omitempty"`
	Tags    map[string]string `json:"tags,omitempty"`
	Checks  []ServiceCheck    `json:"checks,omitempty"`
	Pass    int               `json:"pass,omitempty"`
	Fail    int               `json:"fail,omitempty"`
	None    string            `json:"none,omitempty"`

	// ID distinguishes instances of one service on a node, and defaults to Name.
	ID          string `json:"id,omitempty"`
	Protocol    string `json:"protocol,omitempty"`
	RemoveAfter string `json:"remove_after,omitempty"`
	// MinHealthy is how many healthy instances the service needs in the whole cluster; 0 selects the default.
	MinHealthy int `json:"min_healthy,omitempty"`
}

// registrationBody is a ServiceRegistration whose tags may also be a list.
type registrationBody struct {
	ServiceRegistration
	tagList []string
}

func (b *registrationBody) UnmarshalJSON(data []byte) error {
	var into any = &b.ServiceRegistration
	var probe struct{ Tags []json.RawMessage }
	if json.Unmarshal(data, &probe) == nil {
		into = &struct {
			*ServiceRegistration
			Tags *[]string `json:"tags"`
		}{&b.ServiceRegistration, &b.tagList}
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	return dec.Decode(into)
}

// ServiceCheck is a health check of a registered instance. Exactly one of HTTP, TCP, GRPC and TTL is set.
type ServiceCheck struct {
	HTTP    string `json:"http,omitempty"`
	TCP     string `json:"tcp,omitempty"`
	Every   string `json:"every,omitempty"`
	Timeout string `json:"timeout,omitempty"`

	GRPC   string `json:"grpc,omitempty"`
	TTL    string `json:"ttl,omitempty"`
	Method string `json:"method,omitempty"`
	// Headers and Status are pointers so that ServiceCheck is comparable.
	Headers       *map[string]string `json:"headers,omitempty"`
	Status        *[]int             `json:"status,omitempty"`
	TLS           bool               `json:"tls,omitempty"`
	TLSVerify     bool               `json:"tls_verify,omitempty"`
	TLSServerName string             `json:"tls_server_name,omitempty"`
	// TLSAllowExpired accepts a certificate that has expired or is not valid yet.
	TLSAllowExpired bool `json:"tls_allow_expired,omitempty"`
}

// CheckResults is the response to GET /v1/checks.
type CheckResults struct {
	Checks []CheckResult `json:"checks"`
}

// CheckResult is the last run of a health check on this node.
type CheckResult struct {
	// Service is the name of the service, and ID that of the instance.
	Service string `json:"service"`
	ID      string `json:"id"`
	// Check is the kind of the check, or the name of its program.
	Check string `json:"check"`
	// At is when the run ended.
	At time.Time `json:"at"`
	// Result is what other nodes can learn, such as "exit 1".
	Result string `json:"result"`
	// Output is the last 4 KiB of a program's output, or the text of an error.
	Output string `json:"output"`
}

// checkReporter is an optional extension of OwnServices.
type checkReporter interface{ CheckResults() []CheckResult }

func (s *Server) getChecks(_ *http.Request, own OwnServices) (any, error) {
	out := CheckResults{Checks: []CheckResult{}}
	if reporter, ok := own.(checkReporter); ok {
		out.Checks = append(out.Checks, reporter.CheckResults()...)
	}
	return out, nil
}

// BeatRequest is the body of POST /v1/services/{name}/beat.
type BeatRequest struct {
	Every string            `json:"every,omitempty"`
	Tags  map[string]string `json:"tags,omitempty"`
	// Fail fails the check until the next beat, with Message as the reason.
	Fail    bool   `json:"fail,omitempty"`
	Message string `json:"message,omitempty"`
	// Clear removes a TTL check that a beat added. It excludes the other fields.
	Clear bool `json:"clear,omitempty"`
}

// DrainRequest is the body of POST /v1/services/{name}/drain.
type DrainRequest struct {
	For     string `json:"for,omitempty"`
	Wait    bool   `json:"wait,omitempty"`
	Message string `json:"message,omitempty"`
}

// DrainAnswer lists the drained services and the members that have not acknowledged the drain.
type DrainAnswer struct {
	Services []string   `json:"services"`
	Until    *time.Time `json:"until,omitempty"`
	// Silent are the members that did not acknowledge in time.
	Silent   []string `json:"silent"`
	WaitedMS float64  `json:"waited_ms"`
	// Unreachable are the failed members, which were not waited for.
	Unreachable []string `json:"unreachable,omitempty"`
	// DNSWaitedMS is how much of the agent's DNS TTL passed after the acknowledgments.
	DNSWaitedMS float64 `json:"dns_waited_ms,omitempty"`
	DNSTTLMS    float64 `json:"dns_ttl_ms,omitempty"`
	// NodeDrain means that instances added later are drained too.
	NodeDrain bool `json:"node_drain,omitempty"`
}

// ServiceNames are the services that a change was about.
type ServiceNames struct {
	Services []string `json:"services"`
}

// NoSuchService returns an error with status 404.
func NoSuchService(name string) error {
	return newProblem(http.StatusNotFound, ProblemNoSuchService, fmt.Sprintf("this node has no service %.80q", name), "send the request to the agent that runs it; `heartbeat services` lists the nodes")
}

// ServiceFromFile returns an error with status 409, for a service that is defined in a file, which the API never
// changes.
func ServiceFromFile(name string) error {
	return newProblem(http.StatusConflict, ProblemServiceFile, fmt.Sprintf("service %.80q is defined in a file in services.dir", name),
		"edit the file and run `heartbeat reload`")
}

// DrainConflict returns an error with status 409, for an instance that is not in the requested drain state.
func DrainConflict(detail, hint string) error {
	return newProblem(http.StatusConflict, ProblemDrainConflict, detail, hint)
}

// own is a handler that needs OwnServices.
func (s *Server) own(h func(r *http.Request, own OwnServices) (any, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if s.cfg.OwnServices == nil {
			return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node does not manage services", "send the request to a heartbeat agent")
		}
		if err := TakeTime(w); err != nil {
			return err
		}
		answer, err := h(r, s.cfg.OwnServices)
		if err == nil {
			WriteJSON(w, answer)
		}
		return err
	}
}

func (s *Server) postService(r *http.Request, own OwnServices) (any, error) {
	var req registrationBody
	if err := readBody(r, &req); err != nil {
		return nil, err
	}
	if req.Name == "" {
		return nil, badRequest("the service's name is missing", `send {"name": "..."}`)
	}
	if req.tagList != nil {
		var err error
		if req.Tags, err = usertext.TagList(req.tagList); err != nil {
			return nil, badRequest(err.Error(), "write each tag as KEY or KEY=VALUE")
		}
	}
	return ServiceNames{[]string{cmp.Or(req.ID, req.Name)}}, own.Register(r.Context(), req.ServiceRegistration)
}

func (s *Server) postRemove(r *http.Request, own OwnServices) (any, error) {
	if err := readNothing(r); err != nil {
		return nil, err
	}
	name := r.PathValue("name")
	return ServiceNames{[]string{name}}, own.Remove(r.Context(), name)
}

func (s *Server) postBeat(r *http.Request, own OwnServices) (any, error) {
	var req BeatRequest
	if err := readBody(r, &req); err != nil {
		return nil, err
	}
	every, err := readSpan("every", req.Every, time.Second, 400*24*time.Hour)
	if err != nil {
		return nil, err
	}
	name := r.PathValue("name")
	switch ttl, supported := own.(TTLChecks); {
	case req.Message != "" && !req.Fail:
		err = badRequest("message is the reason for a failure", `add "fail": true, or omit it`)
	case req.Clear && (req.Fail || every != 0 || req.Tags != nil):
		err = badRequest("clear cannot be combined with other fields", `send {"clear": true}`)
	case !req.Fail && !req.Clear:
		err = own.Beat(r.Context(), name, every, req.Tags)
	case !supported:
		err = badRequest("this node does not support fail and clear", "send the request to a heartbeat agent")
	case req.Fail:
		err = ttl.FailTTL(r.Context(), name, every, req.Tags, req.Message)
	default:
		err = ttl.ClearTTL(r.Context(), name)
	}
	return ServiceNames{[]string{name}}, err
}

func (s *Server) postDrain(r *http.Request, own OwnServices) (any, error) {
	var req DrainRequest
	if err := readBody(r, &req); err != nil {
		return nil, err
	}
	last, err := readSpan("for", req.For, time.Second, 400*24*time.Hour)
	if err != nil {
		return nil, err
	}
	answer, err := own.Drain(r.Context(), r.PathValue("name"), Drain{For: last, Wait: req.Wait, Message: req.Message})
	answer.Services = append([]string{}, answer.Services...) // lists are never null
	answer.Silent = append([]string{}, answer.Silent...)
	return answer, err
}

func (s *Server) postUndrain(r *http.Request, own OwnServices) (any, error) {
	if err := readNothing(r); err != nil {
		return nil, err
	}
	names, err := own.Undrain(r.Context(), r.PathValue("name"))
	return ServiceNames{append([]string{}, names...)}, err
}

// readSpan reads a duration of a body; without one it is 0.
func readSpan(field, text string, least, most time.Duration) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := usertext.Duration(text)
	if err == nil && (d < least || d > most) {
		err = fmt.Errorf("%v is out of range: %v to %v", d, least, most)
	}
	if err != nil {
		return 0, badRequest(field+": "+err.Error(), "write a duration such as 30s, 10m or 25h")
	}
	return d, nil
}

// RegisterService adds a service to those of the agent's node.
func (c *Client) RegisterService(ctx context.Context, s ServiceRegistration) error {
	return c.changeServices(ctx, "", "", s, &ServiceNames{})
}

// RemoveService removes a service that RegisterService or Beat created.
func (c *Client) RemoveService(ctx context.Context, name string) error {
	return c.changeServices(ctx, name, "remove", struct{}{}, &ServiceNames{})
}

// Beat passes a service's TTL check. every is the TTL; 0 keeps the previous one.
func (c *Client) Beat(ctx context.Context, name string, every time.Duration, tags map[string]string) error {
	return c.changeServices(ctx, name, "beat", BeatRequest{Every: durationText(every), Tags: tags}, &ServiceNames{})
}

// FailTTL is like Beat, but the check fails until the next Beat, with message as the reason.
func (c *Client) FailTTL(ctx context.Context, id string, every time.Duration, tags map[string]string, message string) error {
	req := BeatRequest{Every: durationText(every), Tags: tags, Fail: true, Message: message}
	return c.changeServices(ctx, id, "beat", req, &ServiceNames{})
}

// ClearTTL removes a TTL check that a Beat added, and keeps the instance.
func (c *Client) ClearTTL(ctx context.Context, id string) error {
	return c.changeServices(ctx, id, "beat", BeatRequest{Clear: true}, &ServiceNames{})
}

// Drain stops new traffic to a service of the agent's node, or to all of them if name is empty.
func (c *Client) Drain(ctx context.Context, name string, d Drain) (*DrainAnswer, error) {
	var out DrainAnswer
	return answer(&out, c.changeServices(ctx, name, "drain", DrainRequest{For: durationText(d.For), Wait: d.Wait, Message: d.Message}, &out))
}

// Undrain ends Drain, and returns the services that were drained.
func (c *Client) Undrain(ctx context.Context, name string) ([]string, error) {
	var out ServiceNames
	err := c.changeServices(ctx, name, "undrain", struct{}{}, &out)
	return out.Services, err
}

func (c *Client) changeServices(ctx context.Context, name, change string, in, out any) error {
	path := "/v1/services"
	switch {
	case name != "":
		path += "/" + pathSegment(name) + "/" + change
	case change != "":
		path = "/v1/" + change
	}
	return c.call(ctx, max(c.timeout, slowTimeout), http.MethodPost, path, nil, in, out)
}

func durationText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}
