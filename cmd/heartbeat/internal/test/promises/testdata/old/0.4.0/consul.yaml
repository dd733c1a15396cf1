- name: web
  port: 8080
  weight: 10
  tags:
    blue: ""
    consul.check_id: web-alive
    consul.warning_weight: "1"
    meta.owner: Zoë
    meta.version: "2.4"
    traefik.enable: "true"
    urlprefix-/a strip: /a
  pass: 1
  fail: 3
  none: empty
  id: web-1
  remove_after: 1h30m0s
  checks:
  - follow_redirects: true
    http: https://localhost:8443/health
    every: 5s
    timeout: 5s
    method: POST
    headers:
      X-Probe: a, b
    tls_verify: true
    body: "{}"
    fail: 3
  - ttl: 30s
- name: db
  address: db.example.org
  port: 5432
  weight: 1
  pass: 1
  fail: 1
  none: empty
  checks:
  - run:
    - pg_isready
    - -q
    strict: false
    every: 1m0s
    timeout: 30s
