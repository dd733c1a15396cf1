package httpapi

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// maxSessionPage bounds a page, and the IDs that a request without a limit holds at a time.
const maxSessionPage = 10_000

func (s *Server) getSessions(w http.ResponseWriter, r *http.Request) (err error) {
	q := r.URL.Query()
	limit, paged := maxSessionPage, q.Has("limit")
	if paged {
		if limit, err = strconv.Atoi(q.Get("limit")); err != nil || limit < 1 || limit > maxSessionPage {
			return badRequest(fmt.Sprintf("limit must be a number from 1 to %d", maxSessionPage), "see docs/reference/api.md")
		}
	}
	k, err := s.sessions()
	if err != nil {
		return err
	}
	node, after := s.self(), q.Get("after")
	list := beginList(w, SessionsAnswer{Node: node, Sessions: []Session{}})
	var item Session
	for {
		ids := k.IDsAfter(after, limit+1)
		if after = ""; len(ids) > limit {
			ids, after = ids[:limit], ids[limit-1]
		}
		// Each page gets the time of a response. An embedder's own server may have no deadlines.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
		for _, id := range ids {
			if own, open := k.Get(id); open {
				if item = s.toOwnSession(node, own); !list.add(&item) {
					return nil
				}
			}
		}
		if paged || after == "" {
			list.end(after)
			return nil
		}
	}
}

// listWriter sends a JSON object whose last field is a long array, one element at a time.
type listWriter struct {
	out       *bufio.Writer
	item      bytes.Buffer
	separator string
}

// beginList sends the start of a response. The array of empty must have no elements, and not be nil.
func beginList(w http.ResponseWriter, empty any) *listWriter {
	l := &listWriter{out: bufio.NewWriterSize(w, 32<<10)}
	head := bytes.TrimSuffix(l.encode(empty), []byte("]}"))
	setContentHeaders(w.Header(), typeJSON)
	_, _ = l.out.Write(head) // an error stays, and add reports it
	return l
}

// encode returns bytes that are valid until the next call.
func (l *listWriter) encode(v any) []byte {
	l.item.Reset()
	if err := json.NewEncoder(&l.item).Encode(v); err != nil {
		panic(err) // the types of this package can be encoded; the recovery aborts the response
	}
	return bytes.TrimSuffix(l.item.Bytes(), []byte("\n"))
}

// add returns false if the reader has gone.
func (l *listWriter) add(item any) bool {
	_, _ = l.out.WriteString(l.separator)
	l.separator = ","
	_, err := l.out.Write(l.encode(item))
	return err == nil
}

// end completes the response, with the field "next" unless that is empty.
func (l *listWriter) end(next string) {
	tail := "]}\n"
	if next != "" {
		tail = fmt.Sprintf("],\"next\":%s}\n", l.encode(next))
	}
	_, _ = l.out.WriteString(tail)
	_ = l.out.Flush() // a reader that went away cannot be told anything
}
