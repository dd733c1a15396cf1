package httpapi

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"
)

// isAudited reports whether a route's requests are logged: all changes but keepalives, task reports and sessions.
func isAudited(rt Route, need Role) bool {
	routine := strings.HasSuffix(rt.Path, "/beat") || strings.HasPrefix(rt.Path, "/v1/sessions") || rt.Path == "/v1/tasks"
	return rt.Method != http.MethodGet && (need == RoleAdmin || !routine)
}

// auditLog logs changes and refusals with their callers. Each caller has its own budget for each class of line, so a
// flood hides neither other callers nor its own administrative changes. Omitted lines are counted in a summary.
type auditLog struct {
	log zerolog.Logger

	mu      sync.Mutex
	began   time.Time                 // of the current window
	classes map[string]map[string]int // class, caller: lines in the window, logged or not
	timer   *time.Timer               // ends a window that has omitted lines
}

const classRefused = "refused" // the other classes are roles

func auditBudget(class string) int {
	if class == classRefused {
		return auditRefusals
	}
	return auditChanges
}

// allow counts a line and reports whether to log it.
func (a *auditLog) allow(class, caller string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.began) >= auditWindow {
		a.endWindow()
	}
	counts := a.classes[class]
	if counts == nil {
		counts = map[string]int{}
		a.classes[class] = counts
	}
	if counts[caller] == 0 && len(counts) >= auditCallers {
		caller = "others"
	}
	counts[caller]++
	allowed := counts[caller] <= auditBudget(class)
	if !allowed && a.timer == nil {
		a.timer = time.AfterFunc(auditWindow-time.Since(a.began), a.flush)
	}
	return allowed
}

// flush reports omitted lines now.
func (a *auditLog) flush() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.endWindow()
}

func (a *auditLog) endWindow() {
	for class, counts := range a.classes {
		for caller, n := range counts {
			if omitted := n - auditBudget(class); omitted > 0 {
				a.log.Warn().Str("part", "audit").Str("caller", caller).Str("class", class).Int("omitted", omitted).
					Msg("audit lines were omitted by the rate limit")
			}
		}
	}
	if a.timer != nil {
		a.timer.Stop()
	}
	a.began, a.classes, a.timer = time.Now(), map[string]map[string]int{}, nil
}

// line returns nil, on which zerolog does nothing, if the caller's budget is used up.
func (a *auditLog) line(level zerolog.Level, class string, c caller, remote string) *zerolog.Event {
	name := c.String()
	budget := name
	host, _, err := net.SplitHostPort(remote)
	if err == nil {
		budget += " from " + host
	}
	if !a.allow(class, budget) {
		return nil
	}
	line := a.log.WithLevel(level).Str("part", "audit").Str("caller", name).Str("role", cmp.Or(string(c.role), "none"))
	if err == nil {
		line = line.Str("from", remote)
	}
	if c.peer != nil && c.peer.pid > 0 {
		line = line.Int("caller_pid", c.peer.pid)
	}
	return line
}

// changed logs a request for a change as its response begins. The status tells whether it succeeded.
func (a *auditLog) changed(rec *recorder, r *http.Request, need Role) {
	line := a.line(zerolog.InfoLevel, string(need), rec.caller, r.RemoteAddr).Str("request", requestLine(r))
	if rec.subject != "" {
		line = line.Str("subject", fmt.Sprintf("%.256s", rec.subject))
	}
	message := "API change"
	if rec.status >= http.StatusBadRequest {
		message = "API change returned an error"
	}
	line.Int("status", rec.status).Msg(message)
}

func (a *auditLog) refused(c caller, r *http.Request, p *problem) {
	a.line(zerolog.WarnLevel, classRefused, c, r.RemoteAddr).Str("request", requestLine(r)).Int("status", p.Status).
		Str("reason", p.Detail).Msg("API request refused")
}

// Write takes net/http's error log, which is the only report of a rejected client certificate.
func (a *auditLog) Write(p []byte) (int, error) {
	rest, handshake := strings.CutPrefix(strings.TrimSpace(string(p)), "http: TLS handshake error from ")
	remote, reason, _ := strings.Cut(rest, ": ")
	if !handshake || !strings.Contains(reason, "certificate") || strings.HasPrefix(reason, "remote error") {
		return serverLog{a.log}.Write(p)
	}
	a.line(zerolog.WarnLevel, classRefused, caller{}, remote).Str("reason", fmt.Sprintf("%.256s", reason)).
		Msg("API connection refused")
	return len(p), nil
}

// requestLine omits the query, where a client may have put a secret.
func requestLine(r *http.Request) string {
	return fmt.Sprintf("%.16s %.200s", r.Method, r.URL.EscapedPath())
}

// auditSubject adds to a change's audit line what its path does not say. It must not contain a secret.
func auditSubject(w http.ResponseWriter, format string, args ...any) {
	recorderOf(w).subject = fmt.Sprintf(format, args...)
}
