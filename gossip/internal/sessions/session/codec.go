package session

import (
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// Deltas are replicated and stored in the protobuf wire format. Every open is encoded five times and decoded twice, and
// reflection would cost more than all the rest of it. The schema, in which all numbers are uint64:
//
//	Records { repeated Record = 1 }
//	Record  { page = 1; version = 2; from = 3; repeated Item session = 4, release = 5, gone = 6;
//	          string owner = 7; run = 8; process = 9; kind = 10; repeated revoked = 11; at = 12 }
//	Item    { string id = 1; epoch = 2; ttl_ns = 3; idle_ns = 4; string note = 5; before = 6;
//	          string owner = 7; at = 8; lost = 9; ttl_ms = 10 (added to ttl_ns) }

// record is a Delta and, on disk, whose it is.
type record struct {
	Delta
	owner   string
	run     uint64
	process uint32
	kind    recordKind
	revoked []uint64 // or the sessions of a mergedShard
	at      uint64
}

type recordKind uint64

const (
	ownShard      recordKind = iota
	copiedShard              // owner.pages
	earlierShard             // replaces the shard in all of owner.earlier
	revocations              // added to Copies.revoked
	noRevocations            // the owner has confirmed all
	furtherShard             // follows an earlierShard, with another run
	mergedShard              // added to Copies.merged
)

// encoder appends records to a buffer.
type encoder struct {
	buf          []byte
	record, item []byte // scratch space
}

func putNumber(b []byte, field protowire.Number, v uint64) []byte {
	if v == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), v)
}

func putString(b []byte, field protowire.Number, v string) []byte {
	if v == "" {
		return b
	}
	return protowire.AppendString(protowire.AppendTag(b, field, protowire.BytesType), v)
}

func putMessage(b []byte, field protowire.Number, v []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), v)
}

func putSession(b []byte, s *Session) []byte {
	b = putNumber(putString(b, 1, s.ID), 2, s.Epoch)
	b = putNumber(putNumber(b, 3, uint64(s.TTL%time.Millisecond)), 10, uint64(s.TTL/time.Millisecond))
	b = putNumber(b, 4, uint64(s.Idle))
	return putNumber(putString(b, 5, s.Note), 6, s.Before)
}

func (e *encoder) put(r *record) {
	b := putNumber(putNumber(putNumber(e.record[:0], 1, uint64(r.Page)), 2, r.Version), 3, r.From)
	for i := range r.Sessions {
		e.item = putSession(e.item[:0], &r.Sessions[i])
		b = putMessage(b, 4, e.item)
	}
	for i := range r.Ended {
		ended := &r.Ended[i]
		e.item = putNumber(putString(putSession(e.item[:0], &ended.Session), 7, ended.Owner), 8, ended.At)
		e.item = putNumber(e.item, 9, protowire.EncodeBool(ended.Lost))
		b = putMessage(b, 5, e.item)
	}
	for _, key := range r.Gone {
		e.item = putNumber(putString(e.item[:0], 1, key.ID), 2, key.Epoch)
		b = putMessage(b, 6, e.item)
	}
	b = putNumber(putNumber(putNumber(putString(b, 7, r.owner), 8, r.run), 9, uint64(r.process)), 10, uint64(r.kind))
	for _, release := range r.revoked {
		b = putNumber(b, 11, release)
	}
	e.record = putNumber(b, 12, r.at)
	e.buf = putMessage(e.buf, 1, e.record)
}

// fields iterates over a message. Fields of other wire types, which a later release may add, have no value.
type fields struct {
	rest   []byte
	err    error
	field  protowire.Number
	number uint64
	bytes  []byte
}

func (f *fields) next() bool {
	if len(f.rest) == 0 || f.err != nil {
		return false
	}
	field, kind, n := protowire.ConsumeTag(f.rest)
	if n >= 0 {
		f.rest, f.field, f.number, f.bytes = f.rest[n:], field, 0, nil
		switch kind {
		case protowire.VarintType:
			f.number, n = protowire.ConsumeVarint(f.rest)
		case protowire.BytesType:
			f.bytes, n = protowire.ConsumeBytes(f.rest)
		default:
			n = protowire.ConsumeFieldValue(field, kind, f.rest)
		}
	}
	if n < 0 {
		f.err = protowire.ParseError(n)
		return false
	}
	f.rest = f.rest[n:]
	return true
}

func decodeItem(b []byte) (r Release, err error) {
	f, s := fields{rest: b}, &r.Session
	for f.next() {
		switch f.field {
		case 1:
			s.ID = string(f.bytes)
		case 2:
			s.Epoch = f.number
		case 3:
			s.TTL += time.Duration(f.number)
		case 4:
			s.Idle = time.Duration(f.number)
		case 5:
			s.Note = string(f.bytes)
		case 6:
			s.Before = f.number
		case 7:
			r.Owner = string(f.bytes)
		case 8:
			r.At = f.number
		case 9:
			r.Lost = f.number != 0
		case 10:
			s.TTL += time.Duration(f.number) * time.Millisecond
		}
	}
	return r, f.err
}

// decode replaces the record and reuses its slices.
func (r *record) decode(b []byte) error {
	*r = record{Sessions: r.Sessions[:0], Ended: r.Ended[:0], Gone: r.Gone[:0]}
	f := fields{rest: b}
	for f.next() {
		var item Release
		if f.field >= 4 && f.field <= 6 {
			item, f.err = decodeItem(f.bytes)
		}
		switch f.field {
		case 1:
			r.Page = int(min(f.number, Pages))
		case 2:
			r.Version = f.number
		case 3:
			r.From = f.number
		case 4:
			r.Sessions = append(r.Sessions, item.Session)
		case 5:
			r.Ended = append(r.Ended, item)
		case 6:
			r.Gone = append(r.Gone, item.Key())
		case 7:
			r.owner = string(f.bytes)
		case 8:
			r.run = f.number
		case 9:
			r.process = uint32(f.number)
		case 10:
			r.kind = recordKind(f.number)
		case 11:
			r.revoked = append(r.revoked, f.number)
		case 12:
			r.at = min(f.number, maxEpoch)
		}
	}
	if f.err != nil {
		return f.err
	}
	return r.Copy.check()
}

// eachRecord calls visit with each valid record, up to the first that is not. visit must not keep the record's slices.
func eachRecord(b []byte, visit func(*record)) error {
	var r record
	f := fields{rest: b}
	for f.next() {
		if f.field != 1 {
			continue
		}
		if err := r.decode(f.bytes); err != nil {
			return err
		}
		visit(&r)
	}
	return f.err
}
