//go:build !linux && !darwin && !freebsd

package httpapi

const hasPeerCredentials = false

func peerCredentials(int) *peer { return nil }
