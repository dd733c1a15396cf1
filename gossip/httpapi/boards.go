package httpapi

import "github.com/prometheus/client_golang/prometheus"

func (s *Server) boardsAPI() capability {
	return capability{
		feature: FeatureBoards,
		metrics: []*prometheus.Desc{descSlots, descBoardBytes, descSlotChanges, descRepairs, descUntaken},
		collect: s.collectBoards,
	}
}

var (
	descSlots       = describe("board_slots", "Entries in the gossiped state of all members, by kind.", "kind")
	descBoardBytes  = describe("board_bytes", "Approximate memory used by the gossiped state of all members.")
	descSlotChanges = describe("board_changes_total", "Changes to gossiped entries: written by this node (out) and by others (in).", "direction")
	descRepairs     = describe("board_repairs_total", "Anti-entropy exchanges of gossiped state, by outcome.", "outcome")
	descUntaken     = describe("board_refused_total", "Gossiped states and entries that were rejected, by reason.", "reason")
)

func (s *Server) collectBoards(m *scrape) {
	boards := m.stats.Boards
	for kind, name := range []string{"other", "about", "service", "lead", "links", "announcement"} {
		m.gauge(descSlots, float64(boards.Slots[kind]), name)
	}
	m.gauge(descBoardBytes, float64(boards.Bytes))
	m.count(descSlotChanges, boards.Written, "out")
	m.count(descSlotChanges, boards.Received, "in")
	m.count(descRepairs, boards.Repairs, "done")
	m.count(descRepairs, boards.RepairsVain, "nothing")
	m.count(descUntaken, boards.Refused.Clock, "clock")
	m.count(descUntaken, boards.Refused.Full, "full")
	m.count(descUntaken, boards.Refused.Unknown, "unknown")
	m.count(descUntaken, boards.Refused.Busy, "busy")
}
