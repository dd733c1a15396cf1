//go:build !linux

package transport

import "net/netip"

// sendNow leaves a full send buffer to package net.
func (s *sockets) sendNow(b, oob []byte, to netip.AddrPort) error { return s.sendOrWait(b, oob, to) }
