package httpapi

import (
	"net/http"
	"reflect"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// capability is the HTTP side of one of the node's components.
type capability struct {
	feature string   // the component's name
	events  []string // its opt-in event kinds
	routes  []route
	metrics []*prometheus.Desc
	collect func(*scrape)
}

// access is the role that a route needs.
type access = Role

const (
	accessOpen  access = "open" // no role, and also served on api.read_address
	accessRead         = RoleRead
	accessApp          = RoleApp
	accessAdmin        = RoleAdmin
)

type route struct {
	Route
	access            access
	query             []string
	request, response reflect.Type // JSON bodies; request is nil for GET, and a string response is plain text
	stream            bool         // the response is a series of server-sent events
}

// get declares a GET route. Under /v1/ it rejects query parameters other than those named.
func get[Response any](path string, level access, handle handler, query ...string) route {
	checked := func(w http.ResponseWriter, r *http.Request) error {
		if _, err := readQuery(r.URL.RawQuery, query...); err != nil && strings.HasPrefix(path, "/v1/") {
			return err
		}
		return handle(w, r)
	}
	return route{Route{http.MethodGet, path, checked}, level, query, nil, reflect.TypeFor[Response](), false}
}

func post[Request, Response any](path string, level access, handle handler) route {
	request, response := reflect.TypeFor[Request](), reflect.TypeFor[Response]()
	return route{Route{http.MethodPost, path, handle}, level, nil, request, response, false}
}

func patch[Request, Response any](path string, level access, handle handler) route {
	rt := post[Request, Response](path, level, handle)
	rt.Method = http.MethodPatch
	return rt
}

func (rt route) streaming() route {
	rt.stream = true
	return rt
}

func (s *Server) table() (routes []route) {
	for _, c := range s.capabilities() {
		routes = append(routes, c.routes...)
	}
	return routes
}

func (s *Server) withRoutes(cfg ServiceConfig) ServiceConfig {
	cfg.roles = map[string]Role{}
	for _, rt := range s.table() {
		cfg.Routes = append(cfg.Routes, rt.Route)
		cfg.roles[rt.Method+" "+rt.Path] = rt.access
		if rt.stream {
			cfg.Streams = append(cfg.Streams, rt.Path)
		}
		if rt.access == accessOpen {
			cfg.Open = append(cfg.Open, strings.TrimSuffix(rt.Path, "{name}"))
		}
	}
	return cfg
}

// componentOf returns the API of one of the node's components.
func componentOf[API any](s *Server, feature string) (api API, err error) {
	if api, ok := s.cfg.Node.Component(feature).(API); ok {
		return api, nil
	}
	return api, newProblem(http.StatusServiceUnavailable, ProblemUnavailable,
		"this node does not support "+feature, "query a heartbeat agent")
}

// OptInEvents lists the event kinds that a stream carries only if EventOptions.Include names them.
func OptInEvents() (kinds []string) {
	for _, c := range new(Server).capabilities() {
		kinds = append(kinds, c.events...)
	}
	return kinds
}
