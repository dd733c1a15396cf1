virtual_ips:
  vip: {address: [10.0.0.9/24, "fd00::9/64"], dev: [eth0, eth1], service: web, lease: 3s}
leaders:
  mailer:
    command: [sleep, "600"]
    user: root
    dir: /tmp
    env: {MODE: live}
    grace: 10s
    priority: 7
    tries: 0
    eligible: true
    track_interface: [lo]
    fence: power-off "$HEARTBEAT_LEAD_BEFORE"
jobs:
  nightly: {schedule: "0 2 * * *", timezone: Europe/Berlin, command: [echo, report]}
templates:
  inline: {text: "hosts", file: /tmp/hosts.conf, check: "true", command: [echo, reload]}
  upstreams: {source: web.tmpl, file: /tmp/web.conf}
hooks:
  replace: {kind: failed, failed_for: 10m, retries: 3, command: [echo, replace]}
releasers:
  carts: {command: [echo, release], parallel: 4}
