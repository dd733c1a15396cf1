package httpapi

import (
	"heartbeat/gossip"
	"heartbeat/gossip/wire"
)

// MemberAbout describes the program that a member runs.
type MemberAbout struct {
	// Version is the program's; empty when the member does not say.
	Version string `json:"version"`
	// Features are the member's capabilities; never null.
	Features []string `json:"features"`
	// API is the address of the member's HTTP API for other hosts. Without a host, it means the member's own address.
	// It is absent if the API is local only.
	API string `json:"api,omitempty"`
}

// about returns what the member tells of itself; nil when it has told nothing, as one
// that has no services.
func (s *Server) about(name string) *MemberAbout {
	for _, slot := range s.cfg.Node.Boards().Of(name) {
		if slot.Kind != gossip.SlotAbout {
			continue
		}
		if told, err := wire.DecodeAbout(slot.Body); err == nil {
			return &MemberAbout{Version: told.Version, Features: append([]string{}, told.Features...), API: told.API}
		}
	}
	return nil
}
