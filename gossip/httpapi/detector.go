package httpapi

import (
	"context"
	"net/http"
	"strings"

	"heartbeat/gossip"
)

// Detector is the response to GET /v1/detector.
type Detector struct {
	// Settings has the values in effect of detector, probe.*, suspicion.* and verdict.*, as text by key.
	Settings map[string]string `json:"settings"`
}

// Detector returns the agent's failure detection settings.
func (c *Client) Detector(ctx context.Context) (*Detector, error) {
	return fetch[Detector](ctx, c, c.timeout, http.MethodGet, "/v1/detector", nil, nil)
}

func (s *Server) getDetector(w http.ResponseWriter, _ *http.Request) error {
	out := Detector{Settings: map[string]string{}}
	for _, setting := range gossip.Settings() {
		switch section, _, _ := strings.Cut(setting.Key, "."); section {
		case "detector", "probe", "suspicion", "verdict":
			out.Settings[setting.Key], _ = s.cfg.Node.Setting(setting.Key) // the key exists
		}
	}
	WriteJSON(w, out)
	return nil
}
