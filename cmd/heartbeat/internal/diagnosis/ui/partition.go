package ui

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"heartbeat/cmd/heartbeat/internal/diagnosis/partition"
	"heartbeat/gossip/httpapi"
)

// maxView bounds the bytes of one agent's member list.
const maxView = 64 << 20

// diagnose responds with the finding of `heartbeat partitions`, from the agents that respond in time.
func (s *Server) diagnose(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), 3*time.Second)
	defer cancel()
	agents := slices.Clone(s.agents)
	if s.Replicas != nil {
		for _, replica := range s.Replicas(ctx) {
			defer replica.Close()
			agents = append(agents, replica)
		}
	}
	views := make([]*httpapi.Members, len(agents))
	var asking sync.WaitGroup
	for i, agent := range agents {
		asking.Go(func() {
			answer, err := agent.Get(ctx, "/v1/members", nil, http.Header{})
			if err != nil {
				return
			}
			defer answer.Body.Close()
			var view httpapi.Members
			if answer.StatusCode == http.StatusOK && json.NewDecoder(io.LimitReader(answer.Body, maxView)).Decode(&view) == nil {
				views[i] = &view
			}
		})
	}
	asking.Wait()
	httpapi.WriteJSON(w, partition.Diagnose(views))
}
