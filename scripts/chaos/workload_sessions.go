//go:build linux

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/gossip/httpapi"
)

var grace = flag.Duration("grace", 4*time.Second, "sessions.grace for the sessions workload; most faults are shorter than the default")

// In these events, Text begins with a time on the run's clock, in nanoseconds.
const (
	kindOpened    = "opened"    // Host opened session Key with epoch Value; Text: when the request was sent
	kindKeptAlive = "keptalive" // Text: when Host sent a keepalive, then ID@EPOCH of each session that it renewed
	kindClosing   = "closing"   // Host is about to close session Key with epoch Value
	kindReleased  = "released"  // Host released session Key with epoch Value; Text: when it ended, why, and its node
	kindCrashing  = "crashing"  // the releaser of session Key is about to crash before it acknowledges
	kindSeenAlive = "seenalive" // Text: when a poll began, then the hosts that no other host had declared failed
)

const (
	clientTTL = 6 * time.Second
	// A probe is a session that nobody keeps alive. It shows within seconds that a host releases again.
	probePrefix, probeTTL = "probe-", time.Second
	// roamers are clients that connect to another host, or none, every roamEvery, without closing their session.
	roamers, roamEvery = 20, 8 * time.Second

	appUnit, releaserUnit = "app", "releaser"
	failReleases          = "fail-releases"
)

func databaseDown() string { return filepath.Join(scratch, "database-down") }

// sessionsWorkload runs a presence server and a releaser on every host. The releasers' program fails and crashes at
// random. All but the first stream, because a process for each release costs much CPU time.
func sessionsWorkload() *workload {
	return &workload{
		name: "sessions",
		configure: func(c *cluster) {
			for _, h := range c.hosts {
				h.settings = append(h.settings, "sessions.grace="+grace.String())
			}
		},
		start: func(c *cluster) {
			for i, h := range c.hosts {
				h.install(appUnit, time.Second, clientCommand("sessions", appUnit, h.name, fmt.Sprint(i), fmt.Sprint(len(c.hosts)))...)
				mode := []string{"--parallel=4", "--stream"}[min(i, 1)]
				watch := []string{h.program, "sessions", "watch", "--release", mode, "--"}
				h.install(releaserUnit, time.Second, append(watch, clientCommand("sessions", mode, h.name)...)...)
			}
			go recordAlive(c.hosts)
		},
		client: func(args []string) {
			if args[0] == appUnit {
				serveClients(args[1:])
			} else {
				releaseUnreliably(args[1], args[0] == "--stream")
			}
		},
		recovered: probesReleased, recoveryLimit: 45 * time.Second,
		progress: deadHostsReleased, progressLimit: 100 * time.Second,
		invariants: checkReleases, check: checkAllReleased,
		exercised: func(h history) bool { return slices.ContainsFunc(h.of(kindReleased), isLost) },
		exercise:  "no session of a dead host was released",
		faults: []fault{
			{"kill-releaser", func(c *cluster, r *rand.Rand) (string, func()) {
				h := oneOf(r, c.hosts...)
				return h.name, h.stop(releaserUnit, syscall.SIGKILL)
			}},
			{failReleases, func(*cluster, *rand.Rand) (string, func()) {
				must(os.WriteFile(databaseDown(), nil, 0o644))
				return "on all hosts", func() { must(os.RemoveAll(databaseDown())) }
			}},
		},
		finish: func(c *cluster) {
			for _, h := range c.hosts {
				h.stop(appUnit, syscall.SIGKILL) // so every session ends
			}
			time.Sleep(clientTTL)
			poll(2*time.Minute, func() bool {
				missing, _ := readSessions(c.history.read()).unreleased()
				return len(missing) == 0
			})
		},
	}
}

func recordAlive(hosts []*host) {
	for ; ; time.Sleep(500 * time.Millisecond) {
		began, votes := now(), map[string]int{}
		for _, h := range hosts {
			ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
			if view, err := h.api.Members(ctx, httpapi.Filter{}); err == nil {
				for _, m := range view.Members {
					if m.Name != h.name && (m.State == "alive" || m.State == "suspect") {
						votes[m.Name]++
					}
				}
			}
			cancel()
		}
		text := fmt.Sprint(int64(began))
		for name, n := range votes {
			if n == len(hosts)-1 {
				text += " " + name
			}
		}
		record(event{Kind: kindSeenAlive, Text: text})
	}
}

// presence is a server that follows docs/features/sessions.md.
type presence struct {
	host    string
	api     *httpapi.Client
	clients map[string]*connection
}

type connection struct {
	epoch  uint64 // 0 until its session is open
	until  time.Duration
	closes bool // gracefully; otherwise it vanishes
}

func serveClients(args []string) {
	var index, hosts int
	_, err := fmt.Sscan(args[1]+" "+args[2], &index, &hosts)
	must(err)
	api, err := httpapi.NewClient(httpapi.ClientConfig{Address: os.Getenv("HEARTBEAT_ADDRESS"), Timeout: 2 * time.Second})
	must(err)
	p := &presence{host: args[0], api: api, clients: map[string]*connection{}}
	for tick, slot := 0, time.Duration(0); ; tick++ {
		time.Sleep(500 * time.Millisecond)
		p.disconnect()
		id := fmt.Sprintf("%s-%d", p.host, now().Milliseconds())
		p.clients[id] = &connection{until: now() + rand.N(20*time.Second), closes: rand.IntN(3) == 0}
		if tick%2 == 0 {
			p.open(probePrefix+id, probeTTL)
		}
		if current := now() / roamEvery; current != slot {
			slot = current
			for i := range uint64(roamers) {
				if rand.New(rand.NewPCG(uint64(slot), i)).IntN(hosts+2) == index {
					p.clients[fmt.Sprint("roamer-", i)] = &connection{until: (slot + 1) * roamEvery}
				}
			}
		}
		if tick%4 == 0 {
			p.keepAlive()
		}
		for id, c := range p.clients {
			if c.epoch == 0 {
				if c.epoch = p.open(id, clientTTL); c.epoch == 0 {
					break
				}
			}
		}
	}
}

func (p *presence) open(id string, ttl time.Duration) (epoch uint64) {
	sent := now()
	s, err := p.api.OpenSession(context.Background(), httpapi.SessionRequest{ID: id, TTLMS: ttl.Milliseconds()})
	if err != nil {
		return 0
	}
	record(event{Kind: kindOpened, Host: p.host, Key: id, Value: s.Epoch, Text: fmt.Sprint(int64(sent))})
	return s.Epoch
}

func (p *presence) disconnect() {
	for id, c := range p.clients {
		if now() < c.until {
			continue
		}
		if delete(p.clients, id); c.closes && c.epoch != 0 {
			record(event{Kind: kindClosing, Host: p.host, Key: id, Value: c.epoch})
			_ = p.api.CloseSession(context.Background(), id) // if this fails, the session expires
		}
	}
}

func (p *presence) keepAlive() {
	var ids []string
	for id, c := range p.clients {
		if c.epoch != 0 {
			ids = append(ids, id)
		}
	}
	text := fmt.Sprint(int64(now()))
	unknown, err := p.api.BeatSessions(context.Background(), httpapi.SessionBeats{IDs: ids})
	if err != nil {
		return
	}
	for _, id := range ids {
		if slices.Contains(unknown, id) {
			p.clients[id].epoch = 0
		} else {
			text += fmt.Sprintf(" %s@%d", id, p.clients[id].epoch)
		}
	}
	record(event{Kind: kindKeptAlive, Host: p.host, Text: text})
}

// releaseUnreliably is the releasers' program. One attempt in ten fails, and one in a hundred crashes after its work.
func releaseUnreliably(host string, stream bool) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var r httpapi.PendingRelease
		must(json.Unmarshal(lines.Bytes(), &r))
		answer := httpapi.FailedRelease{ID: r.ID, Epoch: r.Epoch}
		if _, err := os.Stat(databaseDown()); err == nil || rand.IntN(10) == 0 {
			answer.Error = "the database is down"
		} else {
			text := fmt.Sprint(int64(onRunClock(r.At, now)), " ", r.Kind, " ", r.Node)
			record(event{Kind: kindReleased, Host: host, Key: r.ID, Value: r.Epoch, Text: text})
			if rand.IntN(100) == 0 {
				record(event{Kind: kindCrashing, Host: host, Key: r.ID, Value: r.Epoch})
				os.Exit(3)
			}
		}
		if stream {
			must(json.NewEncoder(os.Stdout).Encode(answer))
		} else if answer.Error != "" {
			os.Exit(1)
		}
	}
}

// probesReleased returns when every host had opened a probe since the healing, and that probe had been released.
func probesReleased(hosts []string, calm history) (at time.Duration, err error) {
	owners, working := map[string]string{}, map[string]time.Duration{}
	for _, e := range calm {
		if e.Kind == kindOpened && strings.HasPrefix(e.Key, probePrefix) {
			owners[e.Key] = e.Host
		} else if owner := owners[e.Key]; e.Kind == kindReleased && owner != "" && working[owner] == 0 {
			working[owner], at = e.At, e.At
		}
	}
	for _, h := range hosts {
		if working[h] == 0 {
			return 0, fmt.Errorf("no session that expired on %s was released", h)
		}
	}
	return at, nil
}
