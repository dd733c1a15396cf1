package membership

import (
	"container/list"
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// journal keeps the last entries: at most perMember about one name, at most total in
// all. Adding one and dropping the oldest costs O(1).
type journal struct {
	perMember, total int
	all              *list.List                 // of *slot, oldest first
	about            map[string][]*list.Element // the same by subject
}

// slot is the stored form of an Entry. Its time is relative to the core's epoch, to save memory, and its reason is
// formatted on read.
type slot struct {
	at      time.Duration
	subject string
	by      string
	why     reason.Reason
	inc     uint32
	kind    EntryKind
	via     Source
}

func newJournal(perMember, total int) journal {
	return journal{perMember, total, list.New(), make(map[string][]*list.Element)}
}

// add appends s as the newest entry, and drops the oldest one about its subject or of all if there are too many.
func (j *journal) add(s slot) {
	full := ""
	if len(j.about[s.subject]) >= j.perMember {
		full = s.subject
	} else if j.all.Len() >= j.total {
		full = j.all.Front().Value.(*slot).subject
	}
	if about := j.about[full]; len(about) > 0 {
		j.all.Remove(about[0])
		about[0] = nil
		if j.about[full] = about[1:]; len(about) == 1 {
			delete(j.about, full)
		}
	}
	j.about[s.subject] = append(j.about[s.subject], j.all.PushBack(&s))
}

// drop removes all entries about a subject.
func (j *journal) drop(subject string) {
	for _, e := range j.about[subject] {
		j.all.Remove(e)
	}
	delete(j.about, subject)
}

// entries returns copies, oldest first: of all entries when the subject is empty.
func (j *journal) entries(subject string, epoch time.Time) []Entry {
	var entries []Entry
	if subject == "" {
		return j.since(epoch, epoch)
	}
	for _, e := range j.about[subject] {
		entries = append(entries, e.Value.(*slot).entry(epoch))
	}
	return entries
}

// since returns the entries from that time on, oldest first, and visits no older ones.
func (j *journal) since(from, epoch time.Time) (entries []Entry) {
	for e := j.all.Back(); e != nil && e.Value.(*slot).at >= from.Sub(epoch); e = e.Prev() {
		entries = append(entries, e.Value.(*slot).entry(epoch))
	}
	slices.Reverse(entries)
	return entries
}

func (s *slot) entry(epoch time.Time) Entry {
	verdict, _ := s.why.(reason.Verdict)
	change, _ := s.why.(reason.Condition)
	condition, _ := change.Now.(Condition)
	return Entry{
		At: epoch.Add(s.at), Subject: s.subject, Kind: s.kind, Incarnation: s.inc, By: s.by, Via: s.via,
		Note: s.why.String(), Refused: verdict.Refused, NoQuorum: s.kind == EntryVerdict && len(verdict.Witnesses) == 0,
		Evidence: reason.Evidence(s.why), Extension: string(reason.ExtensionOf(s.why)), Condition: condition,
	}
}

// sawFailure reports whether this node saw the member's latest failure itself. One that it knows from a record may have
// begun before the process that the record names.
func (j *journal) sawFailure(name string) bool {
	for _, e := range slices.Backward(j.about[name]) {
		if s := e.Value.(*slot); changes[s.kind] == ChangeFailed {
			return s.via != SourceMemory
		}
	}
	return false
}

// FailureEvidence returns [Entry.Evidence] of the member's latest failure, or "" if the journal no longer has that.
// Unlike [Core.Journal], it formats and copies nothing.
func (c *Core) FailureEvidence(name string) string {
	for _, e := range slices.Backward(c.journal.about[name]) {
		if s := e.Value.(*slot); changes[s.kind] == ChangeFailed {
			return reason.Evidence(s.why)
		}
	}
	return ""
}
