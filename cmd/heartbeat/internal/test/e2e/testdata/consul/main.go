// Command consul uses Consul's official Go client against an agent, for TestConsulClients. It is a module of its own,
// so that heartbeat does not depend on that client. CONSUL_HTTP_ADDR and CONSUL_HTTP_TOKEN say where and as whom.
package main

import (
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/api/watch"
)

func main() {
	client := must(api.NewClient(api.DefaultConfig()))
	var err error
	switch args := os.Args[2:]; os.Args[1] {
	case "watch":
		err = follow()
	case "register":
		err = register(client, args[0], args[1])
	case "maintenance":
		if args[1] == "true" {
			err = client.Agent().EnableServiceMaintenance(args[0], "deploy")
		} else {
			err = client.Agent().DisableServiceMaintenance(args[0])
		}
	case "deregister":
		err = client.Agent().ServiceDeregister(args[0])
	case "catalog":
		catalog(client)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func read[T any](value T, _ *api.QueryMeta, err error) T { return must(value, err) }

// follow prints the IDs of the healthy instances whenever they may have changed.
func follow() error {
	plan := must(watch.Parse(map[string]any{"type": "service", "service": "web", "tag": "blue", "passingonly": true}))
	plan.Handler = func(_ uint64, result any) {
		var ids []string
		for _, entry := range result.([]*api.ServiceEntry) {
			ids = append(ids, entry.Service.ID)
		}
		slices.Sort(ids)
		fmt.Printf("[%s]\n", strings.Join(ids, " "))
	}
	return plan.Run(os.Getenv("CONSUL_HTTP_ADDR"))
}

func register(client *api.Client, id, address string) error {
	host, port, _ := net.SplitHostPort(address)
	err := client.Agent().ServiceRegister(&api.AgentServiceRegistration{
		Name: "web", ID: id, Address: host, Port: must(strconv.Atoi(port)), Tags: []string{"blue"},
		Meta: map[string]string{"version": "2"}, Weights: &api.AgentWeights{Passing: 5, Warning: 1},
		Checks: api.AgentServiceChecks{
			{CheckID: id + "-ttl", TTL: "1h", DeregisterCriticalServiceAfter: "1h"},
			{HTTP: "http://" + address + "/health", Interval: "1s", Timeout: "3s"},
		},
	})
	if err != nil {
		return err
	}
	return client.Agent().UpdateTTL(id+"-ttl", "", api.HealthPassing)
}

// catalog decodes a response of every other read route.
func catalog(client *api.Client) {
	q := &api.QueryOptions{RequireConsistent: true, Near: "_agent"}
	first := read(client.Catalog().Service("web", "blue", q))[0]
	fmt.Println("self", must(client.Agent().NodeName()), len(must(client.Agent().Services())))
	fmt.Println("leader", must(client.Status().Leader()) != "", must(client.Catalog().Datacenters()))
	fmt.Println("nodes", len(read(client.Catalog().Nodes(q))), len(read(client.Catalog().Node(first.Node, q)).Services))
	fmt.Println("services", read(client.Catalog().Services(q)))
	fmt.Println("first", first.ServiceID, first.ServiceMeta, first.ServiceWeights)
	fmt.Println("checks", len(read(client.Health().State("any", q))), read(client.Health().Checks("web", q)).AggregatedStatus())
	pairs, meta, err := client.KV().List("fabio/config", q)
	fmt.Println("kv", len(must(pairs, err)), meta.LastIndex > 0)
}
