package httpapi

import (
	"bytes"
	"net/http"
	"runtime/pprof"
)

// getProfile serves pprof's text format. It has stacks and counts, but no arguments or other memory, which could hold
// a key.
func getProfile(name string) handler {
	return func(w http.ResponseWriter, _ *http.Request) error {
		var text bytes.Buffer
		if err := pprof.Lookup(name).WriteTo(&text, 1); err != nil {
			return err
		}
		return writeText(w, text.Bytes())
	}
}

func (s *Server) getRecentLog(w http.ResponseWriter, _ *http.Request) error {
	source, ok := s.cfg.Logs.(interface{ Recent() []byte })
	if !ok {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this agent keeps no log lines",
			"read its log where it is written")
	}
	return writeText(w, source.Recent())
}

func writeText(w http.ResponseWriter, text []byte) error {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write(text) // fails only if the client is gone
	return nil
}
