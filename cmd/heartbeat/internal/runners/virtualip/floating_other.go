//go:build !linux

package virtualip

import "errors"

var errPlatform = errors.New("virtual IPs and interface tracking need Linux")

// Check fails on this system.
func Check([]Spec) error { return errPlatform }

// Carrier fails on this system.
func Carrier(string) (bool, error) { return false, errPlatform }
