package httpapi

import "time"

// ServicesView has the fields that all responses about services share.
type ServicesView struct {
	// Node is the name of the answering node: this is its view, no other's.
	Node string `json:"node"`
	// Condition is that of Members.
	Condition string    `json:"condition"`
	At        time.Time `json:"at"`
	// EventID is the newest event that the list reflects. Pass it as EventOptions.Since to follow later changes.
	EventID string `json:"event_id"`
	// FrozenSince is when the node lost contact with most members, or null. From then on, it keeps listing every
	// instance that it can connect to.
	FrozenSince *time.Time `json:"frozen_since"`
	// Incomplete means that the node has just joined or resumed and may not have all members' services yet.
	Incomplete bool `json:"incomplete,omitempty"`
}

// ServicesAnswer is the response to GET /v1/services.
type ServicesAnswer struct {
	ServicesView
	// Services are sorted by name.
	Services []ServiceSummary `json:"services"`
}

// ServiceSummary counts the instances of a service.
type ServiceSummary struct {
	Name string `json:"name"`
	// Total are all instances, Serving those that get traffic.
	Total   int `json:"total"`
	Serving int `json:"serving"`
	// Warning counts the serving instances whose state is warning.
	Warning int `json:"warning,omitempty"`
	// FailOpen means that unhealthy instances get traffic because none is healthy.
	FailOpen bool `json:"fail_open,omitempty"`
	// On are the nodes with a serving instance, sorted and without duplicates.
	On []string `json:"on"`
	// NotServing are the others, by node.
	NotServing []ServiceInstance `json:"not_serving"`
}

// ServiceAnswer is the response to GET /v1/services/{name}.
type ServiceAnswer struct {
	ServicesView
	Name string `json:"name"`
	// Instances are sorted by node, or by preference for the requested key.
	Instances []ServiceInstance `json:"instances"`
}

// ServiceInstance is one instance of a service as the answering node sees it.
type ServiceInstance struct {
	Node string `json:"node"`
	// ID identifies the instance on its node. Agents without instance IDs omit it.
	ID string `json:"id,omitempty"`
	// Host is the host part of Addr if that is a host name.
	Host string `json:"host,omitempty"`
	// Protocol is "udp", or empty for TCP.
	Protocol string `json:"protocol,omitempty"`
	// Addr is host:port ([v6]:port); empty for a service without a port.
	Addr string `json:"addr"`
	// State is starting, passing, warning, failing or draining, as its node reports. It is lost or unwatched if that
	// node is unreachable.
	State string `json:"state"`
	// Since is when the state began, by the clock of the instance's node, or of the responding node if that derived the
	// state.
	Since time.Time `json:"since"`
	// Serving says whether it is to get traffic.
	Serving bool `json:"serving"`
	// FailOpen means that it gets traffic only because the service has no healthy instance.
	FailOpen bool `json:"fail_open,omitempty"`
	// Weight is its share of the traffic, 0 to 255.
	Weight int `json:"weight"`
	// Tags are never null.
	Tags map[string]string `json:"tags"`
	// Reason says in a few words why it is in its state.
	Reason string `json:"reason,omitempty"`
	// Until is when a drain ends or a TTL check expires.
	Until *time.Time `json:"until,omitempty"`
}

// ServiceEvent is a change of an instance. It has the new value, or the last one if the instance is gone.
type ServiceEvent struct {
	// Name is the service's.
	Name string `json:"name"`
	ServiceInstance
	// Before is the state that it had; empty when it is new.
	Before string `json:"before,omitempty"`
	// Served says whether it got traffic before.
	Served bool `json:"served"`
	// Gone: there is no such instance any more.
	Gone bool `json:"gone,omitempty"`
}

// ServiceCheckAnswer is the response to GET /check/{name}, with 200 when Serving and 503 when not.
type ServiceCheckAnswer struct {
	Name string `json:"name"`
	// Serving reports whether the node's own instance is healthy.
	Serving bool `json:"serving"`
	// State is that of the instance; unknown when the node has none.
	State string `json:"state"`
}
