package wire

// MaxLetter bounds a Letter, in bytes.
const MaxLetter = 128<<10 + 512

// What letters are about. Their numbers are part of the protocol.
const (
	AboutLeads    = 1 // see package gossip/internal/election/lead
	AboutSessions = 2 // see package gossip/internal/sessions/session
	AboutServices = 3 // see package gossip/internal/services
	AboutStatus   = 4 // see package gossip/internal/status
	AboutLinks    = 5 // see package gossip/internal/links
	AboutKeys     = 9 // see package gossip/internal/rotation
)

// Letter carries what one member has to tell another alone. Nodes of versions that do not know it, or what it is about, ignore it.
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
