package httpapi

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestCachedLookupFollowsReadiness(t *testing.T) {
	var ready atomic.Bool
	var seconds atomic.Int64
	readiness := func() (bool, string) { return ready.Load(), "joining" }
	_, h := clientOf(t, ServerConfig{Node: startNode(t, "n1"), Ready: readiness})
	h.server.now = func() time.Time { return t0.Add(time.Duration(seconds.Load()) * time.Second) }
	for _, isReady := range []bool{false, true, true, false, true} {
		ready.Store(isReady)
		seconds.Add(1)
		status, _, body := h.do(t, http.MethodGet, "/v1/services", "")
		if status != http.StatusOK || strings.Contains(body, `"incomplete":true`) == isReady {
			t.Errorf("ready=%t: %d %s", isReady, status, body)
		}
	}
}
