package httpapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

func openMany(t *testing.T, c *Client, count int) (ids []string) {
	var batch []SessionRequest
	for i := range count {
		ids = append(ids, fmt.Sprintf("%d <&\"é+", i))
		batch = append(batch, SessionRequest{ID: ids[i], TTLMS: 3_600_000, Note: strings.Repeat("n", 100)})
	}
	if _, err := c.OpenSessions(t.Context(), batch); err != nil {
		t.Fatal(err)
	}
	slices.Sort(ids)
	return ids
}

func sessionIDs(list []Session) (ids []string) {
	for _, s := range list {
		ids = append(ids, s.ID)
	}
	return ids
}

func TestSessionPages(t *testing.T) {
	t.Parallel()
	c := leadClient(t)
	want := openMany(t, c, 60)
	for _, limit := range []int{1, 7, 30, 60, 61} {
		var got []string
		for page := new(SessionsAnswer); got == nil || page.Next != ""; {
			var err error
			if page, err = c.SessionPage(t.Context(), page.Next, limit); err != nil || len(page.Sessions) != min(limit, len(want)-len(got)) {
				t.Fatalf("limit %d, after %d: %+v, %v", limit, len(got), page, err)
			}
			got = append(got, sessionIDs(page.Sessions)...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("limit %d: %q", limit, got)
		}
	}
	for _, limit := range []int{-1, 0, maxSessionPage + 1} {
		refused(t, fmt.Sprint("a limit of ", limit), ProblemBadRequest, func() error {
			_, err := c.SessionPage(t.Context(), "", limit)
			return err
		})
	}
}

// It is not parallel, because it measures the heap.
func TestAllSessionsAreStreamed(t *testing.T) {
	testtier.System(t)
	c := leadClient(t)
	want := openMany(t, c, 3*maxSessionPage+1)
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before := heap()
	resp, err := c.Get(t.Context(), "/v1/sessions", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	// A sample includes the server's garbage until the socket is full. A buffered response would be in every sample.
	held := heap() - before
	for range 20 {
		held = min(held, heap()-before)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil || held > len(body)/2 {
		t.Errorf("a response of %d bytes held %d: %v", len(body), held, err)
	}
	var whole SessionsAnswer
	if err := json.Unmarshal(body, &whole); err != nil || !slices.Equal(sessionIDs(whole.Sessions), want) {
		t.Fatalf("%d of %d sessions: %v", len(whole.Sessions), len(want), err)
	}
	if plain, _ := json.Marshal(SessionsAnswer{Node: "n1", Sessions: whole.Sessions}); string(plain)+"\n" != string(body) {
		t.Error("the response differs from one that is encoded whole")
	}
	if all, err := c.Sessions(t.Context()); err != nil || all.Next != "" || !slices.Equal(sessionIDs(all.Sessions), want) {
		t.Errorf("the client's pages are incomplete: %v", err)
	}
}

func TestSessionsOfAnAgentWithoutPages(t *testing.T) {
	old := httptest.NewServer(asHandler(get[SessionsAnswer]("/v1/sessions", accessRead, func(w http.ResponseWriter, _ *http.Request) error {
		WriteJSON(w, SessionsAnswer{Sessions: []Session{{ID: "a"}}})
		return nil
	}).Handle))
	defer old.Close()
	c, err := NewClient(ClientConfig{Address: old.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if all, err := c.Sessions(t.Context()); err != nil || len(all.Sessions) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
}
