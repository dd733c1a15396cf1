package gossip

import (
	"fmt"
	"time"

	"heartbeat/gossip/internal/announcements"
)

// Announcement is a text that a member tells all others: they see it once among their events, and whoever comes later reads the present one.
type Announcement struct {
	// Node is the member that announces, and Key its own name for the announcement, which replaces the earlier one of that name.
	Node, Key string
	Text      string
	// At is when it was announced, by the clock of Node, to the second.
	At time.Time
}

// Bounds of announcements.
const (
	MaxAnnouncements    = announcements.Most    // of one member
	MaxAnnouncementKey  = announcements.MaxKey  // bytes
	MaxAnnouncementText = announcements.MaxText // bytes
)

func (n *Node) announced() *announcements.Announcer {
	return n.Component(announcements.Name).(*announcements.Announcer)
}

func (n *Node) tellAnnouncement(a announcements.Announcement) {
	n.tellWatchers(Event{Announcement: new(Announcement(a))})
}

// Announce tells all members a text, within a second or so; an empty one takes down what was announced under the key. What this node has announced outlives its
// restart when it recalls its board or joins members that know it. The error says which bound is exceeded.
func (n *Node) Announce(key, text string) error {
	body, err := announcements.Encode(announcements.Announcement{Key: key, Text: text, At: time.Now()})
	if err != nil {
		return err
	}
	if text == "" {
		n.announced().Withdraw(key)
		return n.Clear(announcements.KeyPrefix + key)
	}
	var own int
	for _, a := range n.announced().List() {
		if a.Node == n.cfg.Name && a.Key != key {
			own++
		}
	}
	if own >= MaxAnnouncements {
		return fmt.Errorf("announce %s: this node has %d announcements already; remove one first", key, own)
	}
	return n.Post(announcements.KeyPrefix+key, SlotAnnouncement, body)
}

// Announcements returns what members announce now, the newest last.
func (n *Node) Announcements() []Announcement {
	var all []Announcement
	for _, a := range n.announced().List() {
		all = append(all, Announcement(a))
	}
	return all
}
