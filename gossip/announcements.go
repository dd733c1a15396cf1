package gossip

import (
	"fmt"
	"time"

	"heartbeat/gossip/internal/announcements"
)

// Announcement is a text that a member publishes to the cluster. Watchers get it once as an event, and members that
// join later can read its current value.
type Announcement struct {
	// Node is the announcing member. Key names the announcement on that node; a new one replaces the last with that
	// key.
	Node, Key string
	Text      string
	// At is when it was announced, by the clock of Node, to the second.
	At time.Time
}

// Limits of announcements.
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

// Announce publishes a text to all members, normally within a second. An empty text withdraws the announcement with
// that key. Announcements survive a restart if the node restores its board or joins members that know them. An error
// says which limit was exceeded.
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

// Announcements returns the current announcements of all members, oldest first.
func (n *Node) Announcements() []Announcement {
	var all []Announcement
	for _, a := range n.announced().List() {
		all = append(all, Announcement(a))
	}
	return all
}
