package boards

import (
	"cmp"
	"math"
	"strconv"

	"heartbeat/gossip/internal/base/broadcast"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/wire"
)

// sends is how often each node sends what is new on a board in a cluster of that many. With that next to nobody misses it, and the engine's own measure, a
// multiple of the rounded logarithm, would be a third more for 100 nodes.
func sends(nodes int) int { return max(4, int(math.Round(3.5*math.Log10(float64(nodes+1))))) }

// maxNews bounds what waits to be gossiped. While so many boards change, as when a large cluster starts, exchanges bring the rest at a lower price.
const maxNews = 256

// newQueue returns the queue of a node in a cluster of as many as size tells.
func newQueue(size func() int) *broadcast.Queue {
	pretended := func() int { return int(math.Pow10(min(sends(size()), 15))) - 2 } // whose logarithm, rounded up, is the number of sends
	return broadcast.New(1, pretended, maxNews)
}

// spread passes a change on to other members.
func (k *Replicator) spread(news owned) {
	message, err := news.encode()
	switch size := len(message); {
	case err != nil:
	case size > k.cfg.MaxMessage:
		if k.push(news, size) {
			return
		}
	case news.owner == k.cfg.Name && k.stopping.Load():
		k.push(news, size)
	case size > cmp.Or(k.cfg.MaxSmall, k.cfg.MaxMessage) && !k.congested():
		k.push(news, size) // its gossip may exceed a path's MTU, and only the channel cuts a message into pieces
	}
	k.queue(news)
}

func (o owned) message() *wire.Boards {
	return &wire.Boards{Boards: []wire.Board{onWire(o.owner, o.Board)}}
}

func (o owned) encode() ([]byte, error) { return wire.Encode(o.message()) }

// queue queues the slots for gossip: in one message if that is not too long, else in several.
func (k *Replicator) queue(news owned) {
	message, err := news.encode()
	switch slots := news.Slots; {
	case err == nil && len(message) <= k.cfg.MaxMessage:
		about := news.owner + "/" // a message may replace only one about the same slots
		for _, s := range slots {
			about += strconv.Itoa(int(s.Number)) + ","
		}
		k.news.Put(about, message)
	case len(slots) > 1: // slot 0, which says that a new run is whole, comes last
		half := len(slots) / 2
		k.queue(owned{news.owner, board.Board{Run: news.Run, Slots: slots[half:]}})
		k.queue(owned{news.owner, board.Board{Run: news.Run, Slots: slots[:half]}})
	}
}

// News are what is new on boards and waits to be gossiped.
func (k *Replicator) News() *broadcast.Queue { return k.news }

func onWire(owner string, b board.Board) wire.Board {
	return wire.Board{Owner: owner, Run: b.Run, Slots: b.Slots}
}

func fromWire(b wire.Board) board.Board { return board.Board{Run: b.Run, Slots: b.Slots} }
