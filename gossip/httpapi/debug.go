package httpapi

import (
	"bytes"
	"fmt"
	"net/http"
	"runtime/pprof"
)

// getDebug returns text for a bug report.
func (s *Server) getDebug(w http.ResponseWriter, r *http.Request) error {
	var text bytes.Buffer
	switch name := r.PathValue("name"); name {
	case "goroutine", "heap":
		// This format has stacks and counts, but no arguments or other memory, which could hold a key.
		if err := pprof.Lookup(name).WriteTo(&text, 1); err != nil {
			return err
		}
	case "log":
		source, ok := s.cfg.Logs.(interface{ Recent() []byte })
		if !ok {
			return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this agent keeps no log lines",
				"read its log where it is written")
		}
		text.Write(source.Recent())
	default:
		return newProblem(http.StatusBadRequest, ProblemBadRequest, fmt.Sprintf("unknown name %q", name),
			"use log, goroutine or heap")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = text.WriteTo(w) // fails only if the client is gone
	return nil
}
