//go:build !linux

package nameserver

func (s *Server) serveUDP() error { return s.servePackets() }
