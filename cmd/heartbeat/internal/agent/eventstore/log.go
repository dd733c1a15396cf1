package eventstore

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"

	"heartbeat/gossip/httpapi"
)

// A transaction costs two syncs and several pages, so the agent of a large cluster puts it off during a burst of
// events. Meanwhile it writes the events to a log beside the database, from which its next run recovers them after a
// crash. The log is not synced, and ends with each transaction.
//
// Format 1 has a line for each event: the CRC-32 of the JSON as eight hexadecimal digits, a space, and the JSON.

// LogSuffix follows the name of the database in that of its log.
const LogSuffix = ".log"

// Log makes events survive a crash of the process until they are passed to Append. Only Append's goroutine may call it.
func (s *Store) Log(events []httpapi.Event) (err error) {
	var lines []byte
	for _, ev := range events {
		text, err := json.Marshal(ev)
		if err != nil {
			return err
		}
		lines = fmt.Appendf(lines, "%08x %s\n", crc32.ChecksumIEEE(text), text)
	}
	if s.log == nil {
		if s.log, err = os.OpenFile(s.path+LogSuffix, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err != nil {
			return err
		}
	}
	_, err = s.log.Write(lines)
	return err
}

// removeLog follows a transaction that has all of its events. A log that stays only repeats them.
func (s *Store) removeLog() {
	if s.log != nil {
		_ = s.log.Close()
		s.log = nil
	} else if s.recovered {
		return
	}
	s.recovered = true
	_ = os.Remove(s.path + LogSuffix)
}

// recoverLog stores the events that the last run has only logged.
func (s *Store) recoverLog(tx *bolt.Tx) (found int, err error) {
	data, err := os.ReadFile(s.path + LogSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	var events []httpapi.Event
	damaged := uint64(0)
	for line := range bytes.Lines(data) {
		if ev, ok := decodeLine(line); ok {
			events = append(events, ev)
		} else {
			damaged++
		}
	}
	// The log belongs to the latest run. Otherwise the database has been replaced, or a release that ignores the log
	// has added a run, and the events would be out of order.
	last, ok := latest(tx)
	if !ok {
		return 0, nil
	}
	for _, ev := range events {
		p, _ := parseID(ev.ID)
		if p.epoch != last.epoch {
			return 0, nil
		}
		if err := put(tx, ev); err != nil {
			return 0, err
		}
	}
	if damaged == 0 {
		return len(events), nil
	}
	last, _ = latest(tx)
	return len(events) + 1, put(tx, httpapi.Event{
		ID: fmt.Sprintf("%s-%d.%d", last.epoch, last.number+damaged, last.optIn), Kind: httpapi.EventLost,
		At: time.Now().UTC(), Lost: damaged, Reason: "events just before the agent crashed are damaged",
	})
}

// latest returns the position of the latest run's last event, even if that has expired. It is false without a run.
func latest(tx *bolt.Tx) (position, bool) {
	key := position{}.key(binary.BigEndian.AppendUint64(nil, tx.Bucket(runsBucket).Sequence()))
	stored, _ := tx.Bucket(eventsBucket).Cursor().Last()
	for _, other := range [][]byte{stored, tx.Bucket(metaBucket).Get(horizonKey)} {
		if bytes.Compare(other, key) > 0 {
			key = other
		}
	}
	return parseID(idOf(tx, key))
}

func decodeLine(line []byte) (ev httpapi.Event, ok bool) {
	sum, text, _ := bytes.Cut(bytes.TrimRight(line, "\r\n"), []byte(" "))
	ok = string(sum) == fmt.Sprintf("%08x", crc32.ChecksumIEEE(text))
	return ev, ok && json.Unmarshal(text, &ev) == nil
}
