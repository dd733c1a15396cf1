package scenario

import (
	"maps"
	"strings"

	"heartbeat/gossip/usertext/setting"
)

// RemovedSettings returns the entries of the file's cluster.settings that nodes no longer have. They are not in
// Cluster.Settings, so that a stored scenario still opens.
func (s *Scenario) RemovedSettings() map[string]string { return maps.Clone(s.removed) }

func (s *Scenario) setAsideRemovedSettings() {
	s.removed = map[string]string{}
	for key, value := range s.Cluster.Settings {
		if setting.Removed(key) != nil {
			s.removed[strings.ToLower(key)] = value
			delete(s.Cluster.Settings, key)
		}
	}
}
