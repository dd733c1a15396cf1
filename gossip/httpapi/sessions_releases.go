package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"
	"time"

	"heartbeat/gossip/internal/sessions"
	"heartbeat/gossip/internal/sessions/session"
)

const (
	defaultReleasesListed = 1000
	maxReleasesListed     = 100_000
	maxLongLists          = 4 // lists above the default length that callers with the same role read at a time
	maxClaim              = 10_000
	defaultClaimLease     = time.Minute
	maxClaimLease         = 24 * time.Hour
	// maxClaimWait stays below the server's read and write timeouts.
	maxClaimWait = 10 * time.Second
	discardTime  = 5 * time.Second
)

// bounded returns a request's number, or its default for 0.
func bounded(field string, value, fallback, least, most int64) (int64, error) {
	if value = cmp.Or(value, fallback); value < least || value > most {
		return 0, badRequest(fmt.Sprintf("%s must be %d to %d, not %d", field, least, most, value), "see docs/reference/api.md")
	}
	return value, nil
}

func claimLease(ms int64) (time.Duration, error) {
	ms, err := bounded("lease_ms", ms, defaultClaimLease.Milliseconds(), 1000, maxClaimLease.Milliseconds())
	return time.Duration(ms) * time.Millisecond, err
}

func toReleases(pending []session.Pending) []PendingRelease {
	out := make([]PendingRelease, len(pending))
	for i, p := range pending {
		s := &p.Session
		out[i] = PendingRelease{
			EventID: eventID(fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(s.ID))), s.Epoch), Kind: string(p.Kind()),
			At: p.Ended().UTC(), Yours: true, ID: s.ID, Node: p.Owner, Epoch: s.Epoch, Note: s.Note,
			Attempts: p.Attempts, LastError: p.Error,
		}
	}
	return out
}

func (s *Server) getReleases(w http.ResponseWriter, r *http.Request) error {
	limit, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("limit"), strconv.Itoa(defaultReleasesListed)))
	if err != nil || limit < 0 || limit > maxReleasesListed {
		return badRequest(fmt.Sprintf("limit must be a number from 0 to %d", maxReleasesListed), "see docs/reference/api.md")
	}
	k, err := s.sessions()
	if err != nil {
		return err
	}
	if limit > defaultReleasesListed { // the queue has no order to page by, so the list is copied whole
		class := streamClass{"releases", recorderOf(w).caller.role}
		if !s.streams.take(class, maxLongLists) {
			return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "too many long lists of releases are being read",
				fmt.Sprintf("try again later, or use a limit of at most %d", defaultReleasesListed))
		}
		defer s.streams.release(class)
	}
	oldest, total := k.Pending(limit)
	list := beginList(w, PendingReleases{Node: s.self(), Pending: total, Releases: []PendingRelease{}})
	for i, p := range oldest {
		release := toReleases(oldest[i : i+1])[0]
		if release.Claimed = p.Claimed; !p.Claimed && p.Next.After(s.now()) {
			release.RetryAt = new(p.Next.UTC())
		}
		if !list.add(&release) {
			return nil
		}
	}
	list.end("")
	return nil
}

func (s *Server) postReleaseClaim(w http.ResponseWriter, r *http.Request) error {
	var req ReleaseClaim
	k, err := s.sessionRequest(r, &req)
	if err != nil {
		return err
	}
	most, errMax := bounded("max", int64(req.Max), 1, 1, maxClaim)
	wait, errWait := bounded("wait_ms", req.WaitMS, 0, 0, maxClaimWait.Milliseconds())
	lease, errLease := claimLease(req.LeaseMS)
	if err := cmp.Or(errMax, errWait, errLease); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(recorderOf(w).sending, time.Duration(wait)*time.Millisecond)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	WriteJSON(w, ClaimedReleases{Releases: toReleases(k.Claim(ctx, int(most), lease))})
	return nil
}

func (s *Server) postReleaseAck(w http.ResponseWriter, r *http.Request) error {
	var req ReleaseOutcome
	k, err := s.sessionRequest(r, &req)
	if err != nil {
		return err
	}
	var outcome sessions.Outcome
	if outcome.Lease, err = claimLease(req.LeaseMS); err != nil {
		return err
	}
	key := func(id string, epoch uint64) session.Key {
		if id == "" || epoch == 0 {
			err = badRequest("a release needs an id and an epoch", "copy both from the claimed release")
		}
		return session.Key{ID: id, Epoch: epoch}
	}
	for _, done := range req.Done {
		outcome.Done = append(outcome.Done, key(done.ID, done.Epoch))
	}
	for _, busy := range req.Extend {
		outcome.Extend = append(outcome.Extend, key(busy.ID, busy.Epoch))
	}
	for _, f := range req.Failed {
		outcome.Failed = append(outcome.Failed, sessions.Failure{Key: key(f.ID, f.Epoch), Error: cmp.Or(f.Error, "failed")})
	}
	if err != nil {
		return err
	}
	out := ReleasesUnknown{Unknown: []ReleaseKey{}}
	for _, key := range k.Settle(outcome) {
		out.Unknown = append(out.Unknown, ReleaseKey(key))
	}
	WriteJSON(w, out)
	return nil
}

func (s *Server) releaseSelection(r *http.Request) (req ReleaseSelection, k *sessions.Manager, err error) {
	if k, err = s.sessionRequest(r, &req); err == nil && req.All == (len(req.IDs) > 0) {
		err = badRequest("the request needs either ids or all", "name the sessions, or select all pending releases")
	}
	return req, k, err
}

func (s *Server) postReleaseRetry(w http.ResponseWriter, r *http.Request) error {
	req, k, err := s.releaseSelection(r)
	if err != nil {
		return err
	}
	count, unknown := k.Retry(req.IDs, req.All)
	WriteJSON(w, ReleasesChanged{Count: count, Unknown: append([]string{}, unknown...)})
	return nil
}

func (s *Server) postReleaseDiscard(w http.ResponseWriter, r *http.Request) error {
	req, k, err := s.releaseSelection(r)
	if err != nil {
		return err
	}
	count, unknown := k.Discard(req.IDs, req.All)
	ctx, cancel := context.WithTimeout(r.Context(), discardTime)
	defer cancel()
	if err := k.Sync(ctx); err != nil {
		return newProblem(http.StatusInsufficientStorage, ProblemNotSaved,
			"the releases were discarded, but a restart may bring them back: "+err.Error(), "check the data directory's disk")
	}
	WriteJSON(w, ReleasesChanged{Count: count, Unknown: append([]string{}, unknown...)})
	return nil
}
