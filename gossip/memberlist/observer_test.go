package memberlist_test

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"sync"
	"time"

	"heartbeat/gossip/memberlist"
)

// observer is the program of the differential test. It has all six delegates and the log, and notes what they get.
type observer struct {
	list
	conf *memberlist.Config

	mu        sync.Mutex
	meta      string
	broadcast []byte              // gossiped until it is reset
	view      map[string]string   // each member's metadata, according to the events
	notes     map[string][]string // by channel, since the last call of take
	routine   routine
}

// routine is what the library's timers have delivered. How often they do is random.
type routine struct {
	exchanges int             // periodic push/pulls
	rtts      []time.Duration // of direct probes
}

func (o *observer) locked(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

func (o *observer) note(channel string, values ...any) {
	o.locked(func() { o.notes[channel] = append(o.notes[channel], fmt.Sprintf("%v", values[:])) })
}

func (o *observer) has(channel string) (ok bool) {
	o.locked(func() { ok = len(o.notes[channel]) > 0 })
	return ok
}

func (o *observer) take() (notes map[string][]string) {
	o.locked(func() { notes, o.notes = o.notes, map[string][]string{} })
	return notes
}

func (o *observer) sees(view map[string]string) (ok bool) {
	o.locked(func() { ok = maps.Equal(o.view, view) })
	return ok
}

// show leaves out the port, which differs between runs on sockets.
func show(n *memberlist.Node) string {
	return fmt.Sprint([]any{n.Name, []byte(n.Addr), string(n.Meta), n.State, n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur})
}

func (o *observer) event(kind string, n *memberlist.Node) {
	var known bool
	o.locked(func() {
		_, known = o.view[n.Name]
		if o.view[n.Name] = string(n.Meta); kind == "leave" {
			delete(o.view, n.Name)
		}
	})
	if o.note("events", kind, show(n)); known == (kind == "join") {
		o.note("events out of order", kind, n.Name)
	}
}

func (o *observer) NodeMeta(limit int) (meta []byte) {
	o.note("NodeMeta", limit)
	o.locked(func() { meta = []byte(o.meta) })
	return meta
}

func (o *observer) GetBroadcasts(overhead, limit int) (messages [][]byte) {
	o.locked(func() {
		if o.broadcast != nil && overhead+len(o.broadcast) <= limit {
			messages = [][]byte{o.broadcast}
		}
	})
	return messages
}

func (o *observer) NotifyMsg(b []byte) {
	if len(b) > 0 && b[0] == 'b' {
		o.note(fmt.Sprint("broadcast ", crc32.ChecksumIEEE(b)))
	} else {
		o.note("messages", len(b), crc32.ChecksumIEEE(b))
	}
}

func (o *observer) LocalState(join bool) []byte { return fmt.Append(nil, join, " ", o.conf.Name) }

func (o *observer) MergeRemoteState(b []byte, join bool) {
	if join {
		o.note("joins", string(b))
	} else if !bytes.HasPrefix(b, []byte("false n")) {
		o.note("foreign state", b)
	} else {
		o.locked(func() { o.routine.exchanges++ })
	}
}

func (o *observer) NotifyMerge([]*memberlist.Node) error { o.note("merges"); return nil }
func (o *observer) NotifyConflict(a, _ *memberlist.Node) { o.note("conflicts", a.Name) }
func (o *observer) AckPayload() []byte                   { return []byte(o.conf.Name) }

func (o *observer) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, b []byte) {
	if string(b) == n.Name {
		o.locked(func() { o.routine.rtts = append(o.routine.rtts, rtt) })
	} else if len(b) > 0 { // a relay's ack has no payload
		o.note("foreign ack", b)
	}
}

var complaint = regexp.MustCompile(`\[(WARN|ERR)\].*`)

func (o *observer) Write(line []byte) (int, error) {
	if text := complaint.Find(line); text != nil {
		o.note("log", string(text))
	}
	return len(line), nil
}
