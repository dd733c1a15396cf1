package sessions

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/sessions/session"
)

// still is a member of three whose keeper does nothing by itself.
type still struct{ peers Peers }

func (s *still) Go(func(context.Context)) bool             { return false }
func (s *still) Peers() Peers                              { return s.peers }
func (s *still) Zones() map[string]string                  { return nil }
func (s *still) Process(string) uint32                     { return 1 }
func (s *still) ExpectAnswer(string) bool                  { return false }
func (s *still) Overdue(string)                            {}
func (s *still) SendLetter(string, []byte)                 {}
func (s *still) MachineAnswers(string, time.Duration) bool { return false }
func (s *still) setPeers(version uint64, down map[string]time.Time, up ...string) {
	s.peers = Peers{Version: version, Up: up, Down: down}
}

func lettersToFuzz() []session.Letter {
	a := session.Session{ID: "a", Epoch: 1, TTL: time.Minute}
	page := session.Copy{Page: session.PageOf("a"), Version: 1, Sessions: []session.Session{a}}
	return []session.Letter{
		{Run: 1, Copies: []session.Copy{page}, Whole: true, Check: true, Count: -1, Sum: 1},
		{Recall: []session.Copy{page}, Differ: true},
		{Taken: []session.Taken{{Page: page.Page, Version: 1}}},
		{Taken: []session.Taken{{Page: 1 << 20}}},
		{Taken: []session.Taken{{Page: -1}}},
		{Raise: []session.Dispute{{ID: "a", Epoch: 1<<64 - 1}}, Moved: []session.Dispute{{ID: "a", Epoch: 7}}},
		{Back: []session.Taken{{Page: -1}}},
		{Handed: &session.Handed{Owner: "n9", Run: 1, Copies: []session.Copy{page}, Taken: []session.Taken{{Page: page.Page}}}},
		{Handed: &session.Handed{Owner: "n2", Taken: []session.Taken{{Page: 1 << 20}}}},
		{Told: &session.Told{Ask: true, Groups: make([]byte, session.Groups/8), Releases: []uint64{1<<64 - 1}}},
		{Told: &session.Told{Groups: []byte{1}}},
		{Find: 1, ID: "a"},
		{Deposit: &session.Deposit{Owner: "n9", Age: 1<<63 - 1, Releases: []uint64{1}}, Deposited: &session.Deposit{Owner: "n9"}},
		{Compare: &session.Handed{Owner: "n9", Copies: []session.Copy{{Page: -1}}}, TryHosts: []string{"", "n1", "n9"}},
		{Newer: &session.Handed{Owner: "n9", Run: 1, Copies: []session.Copy{page}}, HostUp: "n9"},
		{Run: 1, Deltas: []byte("\x0a\x04\x10\x02\x18\x01"), Behind: []int{-1}, Flags: 0xff},
		{Recall: []session.Copy{{Page: page.Page, Ended: []session.Release{{Session: a, Owner: "n9", At: 1}}}}, RecallRun: 1},
		{Revoke: []uint64{0, 1<<64 - 1}, Revoked: []uint64{1}},
		{Find: 1, Found: &session.Found{Owner: "n2", Session: session.Session{ID: "a", TTL: time.Minute, Epoch: 1 << 62}}},
	}
}

// Whatever a member writes, a keeper can bear, and what it then has can be shown.
func FuzzDecodeLetter(f *testing.F) {
	for _, l := range lettersToFuzz() {
		f.Add(l.Encode())
	}
	now := time.Now()
	f.Fuzz(func(t *testing.T, letter []byte) {
		n := &still{}
		n.setPeers(1, nil, "n1", "n2", "n3")
		k := New(n, "n1", testConfig, now, zerolog.Nop())
		own, err := k.Open(session.Session{ID: "a", TTL: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 2 { // changes are collected first
			k.step(t.Context(), now.Add(time.Duration(i)*time.Second))
		}
		k.Hear("n2", letter)
		k.step(t.Context(), now.Add(3*time.Second))
		if after, open := k.Get("a"); open && after.Epoch < own.Epoch {
			t.Errorf("the epoch went from %d to %d", own.Epoch, after.Epoch)
		}
		for _, own := range k.All() {
			if _, err := json.Marshal(own.Opened().UTC()); err != nil {
				t.Error(err)
			}
		}
		n.setPeers(2, map[string]time.Time{"n2": now}, "n1", "n3")
		k.step(t.Context(), now.Add(time.Hour))
	})
}
