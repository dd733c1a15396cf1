package usertext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sort"
	"unicode/utf8"
)

// JSONFault locates the syntax error err in text, as in "line 3: unexpected ']'". It returns "" for other errors. It
// never quotes ASCII letters or digits, which may be part of a secret.
func JSONFault(text []byte, err error) string {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return fmt.Sprintf("line %d: unexpected end of input", 1+bytes.Count(bytes.TrimSpace(text), []byte("\n")))
	}
	if _, ok := errors.AsType[*json.SyntaxError](err); !ok {
		return ""
	}
	// The error's offset and text differ between Go releases, so find the first byte that no JSON text continues with.
	at := sort.Search(len(text), func(i int) bool { return !startsJSON(text[:i+1]) })
	line := 1 + bytes.Count(text[:min(at, max(0, len(text)-1))], []byte("\n"))
	if len(bytes.TrimSpace(text[at:])) == 0 {
		return fmt.Sprintf("line %d: unexpected end of input", line)
	}
	// Quotation marks of word processors have several bytes, of which the decoder names the first.
	r, _ := utf8.DecodeRune(text[at:])
	if r < utf8.RuneSelf && !bytes.ContainsRune([]byte("{}[],:'/#`;"), r) {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("line %d: unexpected %q", line, r)
}

// startsJSON reports whether text is one JSON value or the beginning of one.
func startsJSON(text []byte) bool {
	dec := json.NewDecoder(bytes.NewReader(text))
	if err := dec.Decode(new(json.RawMessage)); err != nil {
		return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
	}
	return len(bytes.TrimLeft(text[dec.InputOffset():], " \t\r\n")) == 0
}
