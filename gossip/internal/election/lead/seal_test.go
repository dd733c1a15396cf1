package lead

import (
	"bytes"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"heartbeat/gossip/internal/base/pack"
)

// A voter can be downgraded after it has confirmed support and before it is sealed. Its file does not stop it then.
func TestSealedVotersAndEarlierReleasesCannotTalk(t *testing.T) {
	q := newQuorum(t, Member{Name: "n1", ID: 1}, Member{Name: "n2", ID: 3})
	v := q.voters["n1"]
	noError(t, v.node.Campaign())
	claims := []Claim{{Lead: "db", Node: "n3", Number: 7, Stamp: 1, Terms: Terms{Lease: time.Second}}}
	q.until("the grant", func() bool {
		for _, v := range q.voters {
			v.Ask(q.now, time.Unix(1, 0), claims)
		}
		return v.table.Rows["db"].Lease == time.Second
	})
	for name, state := range q.disks {
		reopened, err := OpenVoter(q.now, state)
		noError(t, err)
		if !reopened.sealed || !bytes.HasPrefix(encodeCopy(1, state), []byte(sealedMagic)) {
			t.Errorf("the saved state of %s is not sealed", name)
		}
	}
	for _, l := range []Letter{v.raftLetter([]byte{1}), {Claims: claims}, {Forward: &Forward{Claims: claims}}} {
		var old Letter // earlier releases do not unwrap
		noError(t, pack.Decode(l.Encode(), &old))
		if old.Raft != nil || old.Claims != nil || old.Forward != nil {
			t.Errorf("an earlier release reads %+v", old)
		}
	}
	const term = 99
	beat, err := proto.Marshal(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(3)), To: &v.id, Term: new(uint64(term))})
	noError(t, err)
	for level := range uint8(2) {
		noError(t, v.Hear("n2", &Letter{Group: 1, Raft: beat, Level: level}))
		if follows := v.node.BasicStatus().GetTerm() == term; follows != (level == Level) {
			t.Errorf("following a Raft leader of level %d: %t", level, follows)
		}
	}
}
