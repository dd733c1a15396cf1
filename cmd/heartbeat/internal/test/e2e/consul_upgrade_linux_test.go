package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// An agent of 0.3.0 lists instances that use the newer fields, and can take over the data directory that has them.
func TestConsulFieldsBesideThePreviousRelease(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	_, old := buildCommit(t, "d3755a3")
	c := &mixedCluster{upgrading: startOld(t, old, 2), old: old}
	n1, n2 := c.agents[0], c.agents[1]
	consul := testport.Address(t)
	n1.env = append(n1.env, "HEARTBEAT_CONSUL_ADDRESS="+consul)
	put := func(path, body string) {
		t.Helper()
		if _, err := (&consulHost{consul: consul}).requestAs("", http.MethodPut, "agent/"+path, body); err != nil {
			t.Fatal(err)
		}
	}
	lists := func(a *agent, service string, parts ...string) {
		t.Helper()
		eventually(t, func() error {
			found, err := a.client.Service(t.Context(), service, httpapi.ServiceOptions{})
			text, _ := json.Marshal(found)
			for _, part := range parts {
				if !strings.Contains(string(text), part) {
					return fmt.Errorf("%s has no %s in %s: %v", a.name, part, text, err)
				}
			}
			return nil
		})
	}
	const serving, idle = `"serving":true`, `"serving":false`
	c.restart(n1, program)
	put("service/register", `{"Name":"shop","Port":80,"TaggedAddresses":{"grpc":{"Address":"grpc://h:1","Port":1}},
		"Check":{"HTTP":"http://`+consul+`/v1/agent/self","Interval":"1s","FailuresBeforeCritical":3}}`)
	put("check/register", `{"Name":"open","ServiceID":"shop","TTL":"1h"}`)
	put("service/register", `{"Name":"safe","ID":"safe/1","Port":81}`)
	lists(n2, "shop", idle)
	lists(n2, "safe", serving, `"id":"safe:1.`)

	c.crash(n1, program)
	lists(n1, "safe", serving, `"id":"safe/1"`)
	c.run(n1, "drain safe/1")
	lists(n2, "safe", idle)

	c.restart(n1, old)
	c.run(n1, "reload")
	lists(n1, "shop", idle)
	put("check/pass/open", "")
	lists(n2, "shop", serving, "grpc://h:1")

	c.restart(n1, program)
	put("check/deregister/open", "")
	lists(n2, "shop", serving, "grpc://h:1")
}
