//go:build !linux

package netns

import (
	"context"
	"errors"
	"runtime"
	"time"

	"heartbeat/simulator/engine/live"
	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/scenario"
)

func unsupported() error {
	return &kernelfault.UnsupportedError{Missing: "Linux, for network namespaces", Reason: errors.New("this is " + runtime.GOOS)}
}

// Check fails with kernelfault.ErrUnsupported.
func (*Engine) Check(*scenario.Scenario) error { return unsupported() }

func (*Engine) play(context.Context, *scenario.Scenario, uint64, func(time.Duration)) (*live.History, error) {
	return nil, unsupported()
}
