// Package usertext reads text that people and tools write: files in any common encoding and line ending, and values in
// any common spelling. The agent's configuration, scenarios, keyrings, tokens and request bodies are all read through
// it. Embedders can use it to accept the same files.
//
// Unambiguous input is accepted. Ambiguous input is an error that names the value and says how to write it.
package usertext

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

var (
	// ErrTooLarge means that a text exceeds the reader's limit.
	ErrTooLarge = errors.New("it is too large")
	// ErrNotUTF8 means that a text is not in UTF-8, UTF-16 or UTF-32.
	ErrNotUTF8 = errors.New("it is not UTF-8 text")
)

// mark is the byte-order mark. It stands at the beginning of a file, and within
// one that was put together from several.
const mark = "\ufeff"

// open opens the file that a path means.
func open(path string) (*os.File, error) {
	path, err := Path(path)
	if err != nil {
		return nil, err
	}
	return os.Open(path)
}

// ReadFile is like Read for the file at path, which it expands with Path. Its errors name the file.
func ReadFile(path string, limit int) ([]byte, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := Read(f, limit)
	var named *os.PathError
	if err != nil && !errors.As(err, &named) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, err
}

// Read reads all of r and returns it as UTF-8 with "\n" line endings and no byte-order marks. The input may be UTF-8,
// UTF-16 or UTF-32, with or without a mark, and with any line endings.
//
// If the result would exceed limit bytes, Read stops and returns ErrTooLarge. Text in a legacy code page gives
// ErrNotUTF8. Errors never quote the text, which may be a secret.
func Read(r io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(NewReader(r), int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(text) > limit {
		return nil, fmt.Errorf("%w: the limit is %d bytes", ErrTooLarge, limit)
	}
	if !utf8.Valid(text) {
		return nil, notUTF8(text)
	}
	return withoutMarks(text), nil
}

// withoutMarks takes the marks away that began files before they were put
// together.
func withoutMarks(text []byte) []byte {
	if !bytes.Contains(text, []byte("\n"+mark)) { // ReplaceAll would copy the text anyway
		return text
	}
	return bytes.ReplaceAll(text, []byte("\n"+mark), []byte("\n"))
}

// Decode is Read for a text that is in memory already.
func Decode(data []byte) ([]byte, error) {
	return Read(bytes.NewReader(data), 2*len(data)) // two bytes of UTF-16 are at most three of UTF-8
}

// NewReader is the streaming form of Read, for input of any length. It removes only a leading byte-order mark, and does
// not validate UTF-8 input. It blocks until the first bytes of r arrive.
func NewReader(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	head, _ := in.Peek(4) // an error comes again when the text is read
	if wide := wideEncoding(head); wide != nil {
		return transform.NewReader(in, transform.Chain(wide.NewDecoder(), lineEnds{}))
	}
	if bytes.HasPrefix(head, []byte(mark)) {
		_, _ = in.Discard(len(mark)) // these bytes are there
	}
	return transform.NewReader(in, lineEnds{})
}

// lineEnds makes "\n" of "\r\n" and of "\r".
type lineEnds struct{ transform.NopResetter }

func (lineEnds) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	if len(src) <= len(dst) && bytes.IndexByte(src, '\r') < 0 { // as in most requests to the API
		return copy(dst, src), len(src), nil
	}
	for ; read < len(src); read++ {
		c := src[read]
		if c == '\r' {
			if read+1 == len(src) && !atEOF {
				return written, read, transform.ErrShortSrc
			}
			if read+1 < len(src) && src[read+1] == '\n' {
				continue
			}
			c = '\n'
		}
		if written == len(dst) {
			return written, read, transform.ErrShortDst
		}
		dst[written] = c
		written++
	}
	return written, read, nil
}

// wideEncoding tells UTF-16 and UTF-32 by their marks, or by the zeros around
// the first characters, which are ASCII in all that is read here. It returns nil
// for anything else.
func wideEncoding(head []byte) encoding.Encoding {
	begins := func(with ...byte) bool { return bytes.HasPrefix(head, with) }
	zero := func(i int) bool { return i < len(head) && head[i] == 0 }
	switch {
	case begins(0, 0, 0xfe, 0xff), len(head) == 4 && zero(0) && zero(1) && zero(2) && !zero(3):
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	case begins(0xff, 0xfe, 0, 0), len(head) == 4 && !zero(0) && zero(1) && zero(2) && zero(3):
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case begins(0xfe, 0xff), len(head) > 1 && zero(0) && !zero(1):
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	case begins(0xff, 0xfe), len(head) > 1 && !zero(0) && zero(1):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	}
	return nil
}

// notUTF8 says where a text stops being UTF-8.
func notUTF8(text []byte) error {
	at := 0
	for {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size < 2 {
			break
		}
		at += size
	}
	return fmt.Errorf("%w (line %d): it may be in an older code page, save it as UTF-8", ErrNotUTF8, 1+bytes.Count(text[:at], []byte("\n")))
}
