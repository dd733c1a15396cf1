package wire

// MaxLetter bounds a Letter, in bytes.
const MaxLetter = 128<<10 + 512

// Topics of unicast messages. Their numbers are part of the protocol. A new capability declares its topic in its own
// package instead.
const (
	AboutLeads    = 1  // see package gossip/internal/election/lead
	AboutSessions = 2  // see package gossip/internal/sessions/session
	AboutServices = 3  // see package gossip/internal/services
	AboutStatus   = 4  // see package gossip/internal/status
	AboutLinks    = 5  // see package gossip/internal/links
	AboutKeys     = 9  // see package gossip/internal/rotation
	AboutRelay    = 15 // a message for another member, or one that a relay has forwarded
	AboutChannel  = 16 // see package gossip/internal/channel
)

// Letter is a unicast message to one component of a member. About is its topic. A node ignores unknown topics, and
// releases without this message type ignore it entirely.
type Letter struct {
	About uint8
	From  string // 1 to MaxName bytes
	Body  []byte
}

func (*Letter) kind() byte { return typeLetter }
func (*Letter) limit() int { return MaxLetter }

func (l *Letter) validate() error {
	return checkNames("the sender's name", 1, l.From)
}
