#!/bin/sh
# Writes the license texts of everything that heartbeat and heartbeat-simulator link:
#
#   licenses.sh FILE
CGO_ENABLED=0 GOFLAGS="$(${GO:-go} env GOFLAGS) -trimpath" exec ${GO:-go} run ./scripts/licenses \
	-go "${GO:-go}" "$1" ./cmd/heartbeat ./simulator/cmd/heartbeat-simulator
