package virtual

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// lifeAPI is the HTTP API of one life of a node.
type lifeAPI struct {
	node    *gossip.Node
	handler http.Handler
}

// api is the HTTP API of the node, or nil while it does not run.
func (n *node) api() http.Handler {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.gossip == nil {
		return nil
	}
	if n.served.node != n.gossip {
		api, err := httpapi.New(httpapi.ServerConfig{Node: n.gossip, Version: "simulated", Ready: func() (bool, string) { return true, "" }})
		if err != nil {
			panic(err) // this configuration is possible
		}
		n.served = lifeAPI{n.gossip, api}
	}
	return n.served.handler
}

// ask makes a request of the node's API from inside of the bubble.
func (n *node) ask(ctx context.Context, method, path string, in, out any) error {
	api := n.api()
	if api == nil {
		return errors.New(n.name() + " is not running")
	}
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://localhost"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	a := newAnswer()
	api.ServeHTTP(a, r)
	_ = a.Close()
	if a.resp.StatusCode != http.StatusOK {
		var problem httpapi.Problem
		if err := json.NewDecoder(a).Decode(&problem); err != nil {
			return err
		}
		return errors.New(problem.Detail)
	}
	return json.NewDecoder(a).Decode(out)
}
