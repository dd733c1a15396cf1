package httpapi

import (
	"encoding/json"
	"slices"
	"strings"
)

// Names in a FeatureList.
const (
	// FeatureBeat: streams of events take the parameter beat.
	FeatureBeat = "beat"
	// FeatureHistory: the node remembers what became of the members.
	FeatureHistory = "history"
	// FeaturePartitions: the node can tell who holds which view.
	FeaturePartitions = "partitions"
	// FeatureServices: the node tells who serves.
	FeatureServices = "services"
	// FeatureVitals: streams of events take the parameter vitals.
	FeatureVitals = "vitals"

	FeatureAnnouncements = "announcements"
	FeatureBoards        = "boards"       // gossiped state
	FeatureKeys          = "keys"         // key rotation across the cluster
	FeatureLeads         = "leads"        // leader election, with events of kind EventLead
	FeatureLeadRecords   = "lead-records" // per-lead leases, priorities, job runs and eligible sets
	FeatureSessions      = "sessions"
)

// FeatureList has the names of features with spaces between them. In JSON it is a
// list. Being a string, it leaves an Info comparable.
type FeatureList string

// Has tells whether the feature is in the list.
func (l FeatureList) Has(feature string) bool {
	return slices.Contains(strings.Fields(string(l)), feature)
}

// MarshalJSON returns a list of strings, which is never null.
func (l FeatureList) MarshalJSON() ([]byte, error) { return json.Marshal(strings.Fields(string(l))) }

// UnmarshalJSON is the inverse of MarshalJSON.
func (l *FeatureList) UnmarshalJSON(data []byte) error {
	var names []string
	err := json.Unmarshal(data, &names)
	*l = FeatureList(strings.Join(names, " "))
	return err
}
