package promises

import (
	"testing"

	"heartbeat/cmd/heartbeat/internal/discovery/consul"
	"heartbeat/gossip/httpapi"
)

// TestConsulRoutes keeps the paths and methods of consul.address.
func TestConsulRoutes(t *testing.T) {
	node := startNode(t)
	server, err := httpapi.New(httpapi.ServerConfig{Node: node, Ready: func() (bool, string) { return true, "" }})
	if err != nil {
		t.Fatal(err)
	}
	api := consul.New(consul.Config{Node: node, Server: server})
	var offered []string
	for _, rt := range api.Routes() {
		offered = append(offered, rt.Method+" "+rt.Path)
	}
	_, client := serve(t, api.Serve)
	keep(t, "consul-routes", offered, func(promise string) error { return routed(client, promise) })
}
