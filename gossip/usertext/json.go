package usertext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// JSONFault locates the syntax error err in text, as in "line 3: unexpected ']'". It returns "" for other errors. It
// never quotes ASCII letters or digits, which may be part of a secret.
func JSONFault(text []byte, err error) string {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return fmt.Sprintf("line %d: unexpected end of input", 1+bytes.Count(bytes.TrimSpace(text), []byte("\n")))
	}
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) || syntax.Offset > int64(len(text)) {
		return ""
	}
	at := max(0, int(syntax.Offset)-1)
	line := 1 + bytes.Count(text[:at], []byte("\n"))
	if len(bytes.TrimSpace(text[at:])) == 0 || at+1 == len(text) && syntax.Error() == "unexpected end of JSON input" {
		return fmt.Sprintf("line %d: unexpected end of input", line)
	}
	// Quotation marks of word processors have several bytes, of which the decoder names the first.
	r, _ := utf8.DecodeRune(text[at:])
	if r < utf8.RuneSelf && !bytes.ContainsRune([]byte("{}[],:'/#`;"), r) {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("line %d: unexpected %q", line, r)
}
