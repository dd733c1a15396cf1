node: {name: n1}
cluster: {name: samples}
events: {max_age: 87600h}
services:
  instances:
    - name: web
      id: web-1
      port: 8080
      weight: 7
      tags: [blue, version=2.4]
    - name: web
      id: "web:2"
      address: localhost
      port: 8081
      protocol: udp
      remove_after: 1h
      checks:
        - {http: "https://127.0.0.1:1/healthz", method: POST, body: ping, tls_verify: true, tls_server_name: web.example}
        - {grpc: "127.0.0.1:1/web", tls: true}
        - {ttl: 25h}
