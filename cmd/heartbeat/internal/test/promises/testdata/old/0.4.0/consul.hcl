datacenter = "dc1"

services {
  name = "web"
  id   = "web-1"
  port = 8080
  tags = [
    "blue",
    "urlprefix-/a strip=/a", // for Fabio
    "traefik.enable=true",
  ]
  meta = { version = "2.4", "owner" = "Zoë" }
  weights {
    passing = 10
    warning = 1
  }
  enable_tag_override = true
  token               = "s3cr3t-value"

  checks = [
    {
      name     = "health"
      http     = "https://localhost:8443/health"
      header   { X-Probe = ["a", "b"] }
      method   = "POST"
      body     = "{}"
      interval = "5s"
      timeout  = "8s"

      failures_before_critical          = 3
      deregister_critical_service_after = "90m"
    },
    { id = "web-alive", ttl = "30s" },
  ]
}

/* The database. */
services {
  Name    = "db"
  Address = "db.example.org"
  Port    = 5432
  check {
    args     = ["pg_isready", "-q"]
    interval = "1m"
  }
}
