package service

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"heartbeat/simulator/testtier"
)

// noise is printable text that hardly compresses.
func noise(r *rand.Rand, n int) string {
	text := make([]byte, n)
	for i := range text {
		text[i] = byte(' ' + r.IntN(95))
	}
	return string(text)
}

// wantLayout checks that a reader gets exactly these instances. Reasons may be shortened.
func wantLayout(t *testing.T, l Layout, want map[string]Body) {
	t.Helper()
	count, keys := 0, map[string]bool{}
	for _, e := range l {
		raw := e.Encode()
		bodies, err := DecodeEntry(raw)
		if err != nil || len(raw) > MaxBody || keys[e.Key] {
			t.Fatalf("entry %q: %d bytes, duplicate %v, %v", e.Key, len(raw), keys[e.Key], err)
		}
		keys[e.Key] = true
		if b, err := Decode(raw); err == nil && (b.UDP || b.Host != "" || b.ZeroWeight) {
			t.Fatalf("older releases would misread %+v", b)
		}
		for _, got := range bodies {
			count++
			b := want[got.Key()]
			if strings.HasPrefix(b.Reason, got.Reason) {
				b.Reason = got.Reason
			}
			if diff := cmp.Diff(b, got, byAddr); diff != "" {
				t.Fatal(diff)
			}
		}
	}
	if count != len(want) {
		t.Fatalf("%d instances are published, want %d", count, len(want))
	}
}

func TestLayoutAlwaysHasRoomForAStateChange(t *testing.T) {
	testtier.System(t)
	const room = 6
	r, posted, refused := rand.New(rand.NewPCG(1, 1)), map[string]Body{}, 0
	var l Layout
	for range 400 {
		id := fmt.Sprint("i", r.IntN(30))
		b, known := posted[id]
		stateOnly := known && r.IntN(2) == 0
		if !stateOnly {
			b = Body{Name: "web", ID: id, Port: 80, UDP: r.IntN(8) == 0, ZeroWeight: r.IntN(8) == 0,
				Tags: map[string]string{"k": noise(r, []int{5, 50, 200, 780 + r.IntN(81)}[r.IntN(4)])}}
		}
		b.State, b.Served, b.Reason = State(1+r.IntN(5)), r.IntN(2) == 0, noise(r, MaxReason*r.IntN(2))
		b.Since, b.Until = moment(r.Uint32()), moment(r.Uint32())
		if err := b.Validate(); err != nil {
			t.Fatal(err)
		}
		switch next, err := l.Put(b, room); {
		case err == nil && len(next) <= room:
			l, posted[id] = next, b
		case stateOnly || !errors.Is(err, ErrLimit):
			t.Fatalf("%d entries, %v", len(next), err)
		default:
			refused++
			l = l.Remove(id)
			delete(posted, id)
		}
		wantLayout(t, l, posted)
	}
	if refused == 0 {
		t.Error("the layout was never full")
	}
}

const traefikTags = `traefik.enable=true
traefik.http.routers.APP.rule=Host('APP.apps.example.org') && PathPrefix('/api/v2')
traefik.http.routers.APP.entrypoints=websecure
traefik.http.routers.APP.tls.certresolver=letsencrypt
traefik.http.routers.APP.middlewares=APP-auth,APP-limit,APP-strip
traefik.http.routers.APP-http.rule=Host('APP.apps.example.org')
traefik.http.routers.APP-http.entrypoints=web
traefik.http.routers.APP-http.middlewares=APP-redirect
traefik.http.middlewares.APP-redirect.redirectscheme.scheme=https
traefik.http.middlewares.APP-auth.forwardauth.address=https://auth.example.org/verify
traefik.http.middlewares.APP-limit.ratelimit.average=100
traefik.http.middlewares.APP-strip.stripprefix.prefixes=/api/v2
traefik.http.services.APP.loadbalancer.healthcheck.path=/healthz
traefik.http.services.APP.loadbalancer.healthcheck.interval=10s
traefik.http.services.APP.loadbalancer.sticky.cookie.name=APP_session
traefik.http.services.APP.loadbalancer.passhostheader=true`

func TestCapacity(t *testing.T) {
	testtier.System(t)
	for _, c := range []struct{ tags, services, want int }{{1, 1000, MaxInstances}, {4, 1000, 256}, {16, 1, 256}, {16, 1000, 200}} {
		var l Layout
		posted, size := map[string]Body{}, 0
		for i := 0; ; i++ {
			name := fmt.Sprintf("storefront-%03d", i%c.services)
			b := Body{Name: name, ID: fmt.Sprint("i", i), Port: uint16(9000 + i), Weight: 100, State: Passing, Tags: map[string]string{}}
			size = 0
			for _, tag := range strings.Split(strings.ReplaceAll(traefikTags, "APP", name), "\n")[:c.tags] {
				b.Tags[tag] = ""
				size += len(tag)
			}
			next, err := l.Put(b, MaxEntries)
			if errors.Is(err, ErrLimit) {
				break
			}
			l, posted[b.ID] = next, b
		}
		t.Logf("%d instances of %d services fit with %d tags (%d bytes) each", len(posted), min(c.services, len(posted)), c.tags, size)
		if len(posted) < c.want || len(posted) > MaxInstances || len(l) > budget {
			t.Errorf("they take %d entries; want at least %d instances in %d", len(l), c.want, budget)
		}
		wantLayout(t, l, posted)
	}
}

func FuzzDecodeEntry(f *testing.F) {
	l := Layout{}.pack(Body{Name: "dns", UDP: true, State: Passing}).pack(Body{Name: "db", Host: "db.test", State: Failing, Reason: "down"})
	page := l[0].Encode()
	for n := range len(page) + 1 {
		f.Add(page[:n])
	}
	f.Fuzz(func(t *testing.T, entry []byte) {
		bodies, _ := DecodeEntry(entry)
		for _, b := range bodies {
			if err := b.check(); err != nil || len(b.Reason) > MaxReason || len(bodies) > maxPerPage {
				t.Fatalf("%+v is out of bounds: %v", b, err)
			}
		}
	})
}
