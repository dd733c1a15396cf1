package membership

import "time"

// TagEphemeral is the tag, with the value "true", of a member that is expected to vanish, such as a spot instance. Its
// failure is detected and reported as usual. It is forgotten after EphemeralRetention, together with its journal, and
// the loss of such members alone does not make a node minority or isolated.
const TagEphemeral = "heartbeat.ephemeral"

// EphemeralRetention is how long an ephemeral member stays in the table after it has failed or left, unless the
// configured retention is shorter.
const EphemeralRetention = 5 * time.Minute

// Ephemeral reports whether the member has TagEphemeral.
func (m Member) Ephemeral() bool { return ephemeral(m.Tags) }

func ephemeral(tags map[string]string) bool { return tags[TagEphemeral] == "true" }
