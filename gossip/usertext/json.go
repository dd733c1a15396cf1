package usertext

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// JSONFault locates the first syntax error in text, as in "line 3: unexpected ']'". It returns "" if there is none. It
// never quotes ASCII letters or digits, which may be part of a secret.
func JSONFault(text []byte) string {
	_, err := jsontext.AppendFormat(nil, text, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	fault, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok {
		return ""
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Sprintf("line %d: unexpected end of input", 1+bytes.Count(bytes.TrimRight(text, " \t\r\n"), []byte("\n")))
	}
	line := 1 + bytes.Count(text[:fault.ByteOffset], []byte("\n"))
	// Quotation marks of word processors have several bytes, of which the decoder names the first.
	r, _ := utf8.DecodeRune(text[fault.ByteOffset:])
	if r < utf8.RuneSelf && !bytes.ContainsRune([]byte("{}[],:'/#`;"), r) {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("line %d: unexpected %q", line, r)
}
