profile: lan
probe:
  intervall: 1s
  timeout: 100ms
prob:
  interval: 1s
probe.timeout: 1s
wallpaper: red
api:
  tls:
    certificate: /x
