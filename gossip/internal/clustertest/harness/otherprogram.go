package harness

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// OtherProgram is a program that gossips by memberlist itself, and what it hears that is not its own.
type OtherProgram struct {
	*memberlist.Memberlist
	Payload []byte // of its acks
	Queue   memberlist.TransmitLimitedQueue

	Mu    sync.Mutex
	Heard []string     // guarded by Mu
	News  []string     // guarded by Mu; its own messages that came in
	log   bytes.Buffer // guarded by Mu
}

func (p *OtherProgram) note(how string, b []byte) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	if string(b) != "its own state" {
		p.Heard = append(p.Heard, fmt.Sprintf("%s %x", how, b[:min(len(b), 8)]))
	}
}

func (p *OtherProgram) NodeMeta(int) []byte { return []byte("its meta") }

func (p *OtherProgram) GetBroadcasts(overhead, limit int) [][]byte {
	return p.Queue.GetBroadcasts(overhead, limit)
}

func (p *OtherProgram) LocalState(bool) []byte { return []byte("its own state") }

func (p *OtherProgram) MergeRemoteState(b []byte, _ bool) { p.note("state", b) }

func (p *OtherProgram) AckPayload() []byte { return p.Payload }

func (p *OtherProgram) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) {}

func (p *OtherProgram) NotifyMsg(b []byte) {
	if !strings.HasPrefix(string(b), "its news") {
		p.note("message", b)
		return
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.News = append(p.News, string(b))
}

func (p *OtherProgram) Write(b []byte) (int, error) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.log.Write(b)
}

// Errors returns the lines of its log that its operators would look into.
func (p *OtherProgram) Errors() []string {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return slices.DeleteFunc(strings.Split(p.log.String(), "\n"), func(line string) bool {
		// Its probes of its own members time out on a busy machine.
		probeTimeout := strings.Contains(line, "Failed fallback TCP ping") && strings.Contains(line, "i/o timeout")
		return !strings.Contains(line, "[ERR]") || probeTimeout
	})
}

func (p *OtherProgram) Names() []string {
	var names []string
	for _, m := range p.Members() {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}

// StartOther starts a program that runs until the test ends.
func StartOther(t *testing.T, name string, port int, edit func(*OtherProgram, *memberlist.Config)) *OtherProgram {
	t.Helper()
	p := &OtherProgram{}
	p.Queue.NumNodes, p.Queue.RetransmitMult = func() int { return p.NumMembers() }, 1
	c := memberlist.DefaultLocalConfig()
	c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, Host, port, p
	c.ProbeInterval, c.ProbeTimeout, c.GossipInterval, c.PushPullInterval = 200*time.Millisecond, 100*time.Millisecond, 20*time.Millisecond, 200*time.Millisecond
	c.Delegate, c.Ping = p, p
	edit(p, c)
	p.Memberlist = StartPlain(t, c)
	return p
}
