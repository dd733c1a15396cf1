package peers

import (
	"errors"
	"strings"
)

// Refusal says why an exchange of state failed, and so whether more can come of asking again.
type Refusal uint8

// The refusals.
const (
	NotNow         Refusal = iota // it may go better next time
	NobodyThere                   // its machine says that nothing listens at the port
	WithoutAnswer                 // it accepted the stream and closed it: it may be overloaded, or not want this node
	AnotherCluster                // until somebody changes the settings of one side
	AnotherProgram                // as long as that program runs there
)

// explanation is an error of the engine's, which returns most of them as text only, in words that tell what to do.
type explanation struct {
	sign, words string
	why         Refusal
}

func (e *explanation) Error() string { return e.words }

var explanations = []*explanation{
	{") is incompatible: [", "another program that uses memberlist listens there, such as Serf or Consul: is this the gossip port of a heartbeat agent?", AnotherProgram},
	{"belongs to a cluster with a label", "it belongs to another cluster: compare cluster.name on both sides", AnotherCluster},
	{"another cluster", "it belongs to another cluster: compare cluster.name on both sides", AnotherCluster},
	{"no installed keys could decrypt", "it uses another encryption key: compare the key IDs on both sides (heartbeat keys list)", AnotherCluster},
	{"encryption is configured but remote state is not encrypted", "it answered in plain text: it has no encryption key, or belongs to another cluster", AnotherCluster},
	{"remote state is encrypted and encryption is not configured", "it uses encryption and this node has no key: give this node the cluster's keyring", AnotherCluster},
	{"connection refused", "nothing listens there: is the agent running, and is this its gossip port?", NobodyThere},
	{"i/o timeout", "no answer: is the host up, and does a firewall let TCP and UDP through to the gossip port?", NotNow},
	{"EOF", "it closed the connection without an answer: it is overloaded, or does not accept this node's cluster name, key or network", WithoutAnswer},
	{"connection reset", "it closed the connection without an answer: it is overloaded, or does not accept this node's cluster name, key or network", WithoutAnswer},
}

// Explain puts an error of an exchange of state into words that tell what to do; nil for one that has none.
func Explain(err error) error {
	text := err.Error()
	for _, e := range explanations {
		if strings.Contains(text, e.sign) {
			return e
		}
	}
	return nil
}

// RefusalOf returns why an exchange of state was refused, whose error Explain has made.
func RefusalOf(err error) Refusal {
	if e, ok := errors.AsType[*explanation](err); ok {
		return e.why
	}
	return NotNow
}
