"""Uses python3-consul2 against an agent, for TestConsulClients. It has the commands of main.go."""
import os
import sys
import time

import consul
import requests

client = consul.Consul(token=os.environ["CONSUL_HTTP_TOKEN"])
command, args = sys.argv[1], sys.argv[2:]

if command == "watch":
    index = None
    while True:
        try:
            index, entries = client.health.service("web", index=index, tag="blue", passing=True)
        except (consul.ConsulException, requests.ConnectionError) as error:
            print(error, file=sys.stderr)
            time.sleep(0.2)
            continue
        print("[%s]" % " ".join(sorted(entry["Service"]["ID"] for entry in entries)), flush=True)
elif command == "register":
    host, port = args[1].split(":")
    check = consul.Check.tcp(host, int(port), "1s", deregister="1h")
    assert client.agent.service.register("web", args[0], host, int(port), tags=["blue"], check=check)
elif command == "maintenance":
    assert client.agent.service.maintenance(args[0], args[1] == "true", reason="deploy")
elif command == "deregister":
    assert client.agent.service.deregister(args[0])
