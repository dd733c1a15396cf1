package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip"
)

func (s *Server) announcementsAPI() capability {
	return capability{
		feature: FeatureAnnouncements,
		routes: []route{
			get[Announcements]("/v1/announcements", accessRead, s.getAnnouncements),
			post[AnnouncementRequest, Announcements]("/v1/announcements", accessApp, s.postAnnouncement),
		},
		metrics: []*prometheus.Desc{descAnnouncements},
		collect: s.collectAnnouncements,
	}
}

var descAnnouncements = describe("announcements", "Current announcements of all members.")

func (s *Server) collectAnnouncements(m *scrape) {
	m.gauge(descAnnouncements, float64(len(s.cfg.Node.Announcements())))
}

// Announcement is a text that a member publishes to the cluster.
type Announcement struct {
	Node string    `json:"node"`
	Key  string    `json:"key"`
	Text string    `json:"text"`
	At   time.Time `json:"at"` // by the clock of Node
}

// Announcements is the response to GET and POST /v1/announcements.
type Announcements struct {
	// Announcements are those of all members, the newest last.
	Announcements []Announcement `json:"announcements"`
}

// AnnouncementRequest is the body of POST /v1/announcements. An empty text withdraws the node's announcement with that
// key.
type AnnouncementRequest struct {
	Key  string `json:"key"`
	Text string `json:"text"`
}

func (s *Server) getAnnouncements(w http.ResponseWriter, r *http.Request) error {
	writeAnnouncements(w, s.cfg.Node)
	return nil
}

func (s *Server) postAnnouncement(w http.ResponseWriter, r *http.Request) error {
	var req AnnouncementRequest
	if err := readBody(r, &req); err != nil {
		return err
	}
	if err := TakeTime(w); err != nil {
		return err
	}
	if err := s.cfg.Node.Announce(req.Key, req.Text); err != nil {
		if s.cfg.Node.Info().Left {
			return err
		}
		return badRequest(err.Error(), "see docs/reference/api.md for the bounds")
	}
	if err := s.cfg.Persist(r.Context()); err != nil {
		return NotSaved(err)
	}
	writeAnnouncements(w, s.cfg.Node)
	return nil
}

func writeAnnouncements(w http.ResponseWriter, node Node) {
	out := Announcements{Announcements: []Announcement{}}
	for _, a := range node.Announcements() {
		out.Announcements = append(out.Announcements, toAnnouncement(a))
	}
	WriteJSON(w, out)
}

func toAnnouncement(a gossip.Announcement) Announcement {
	return Announcement{Node: a.Node, Key: a.Key, Text: a.Text, At: a.At.UTC()}
}

func toAnnouncementEvent(id string, at time.Time, a gossip.Announcement) Event {
	out := toAnnouncement(a)
	return Event{ID: id, Kind: EventAnnouncement, At: at.UTC(), Announcement: &out, Reason: a.Node + " announces " + a.Key + ": " + a.Text}
}

// Announcements lists the announcements of all members, oldest first.
func (c *Client) Announcements(ctx context.Context) ([]Announcement, error) {
	var out Announcements
	err := c.call(ctx, c.timeout, http.MethodGet, "/v1/announcements", nil, nil, &out)
	return out.Announcements, err
}

// Announce publishes a text under a key. An empty text withdraws it.
func (c *Client) Announce(ctx context.Context, key, text string) error {
	return c.call(ctx, max(c.timeout, slowTimeout), http.MethodPost, "/v1/announcements", nil, AnnouncementRequest{Key: key, Text: text}, &Announcements{})
}
