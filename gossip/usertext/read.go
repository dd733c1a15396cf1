// Package usertext reads what people and tools write: files however an editor
// or a shell has saved them, and values however they are spelled. The agent's
// configuration, scenarios, keyrings, tokens and the bodies of requests are all
// read through it, and programs that keep a node's settings in files of their
// own can take the same files by it.
//
// What can only mean one thing is read. What could mean two is an error that
// names the value and how to write it.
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
	// ErrTooLarge tells that a text is larger than its reader allows.
	ErrTooLarge = errors.New("it is too large")
	// ErrNotUTF8 tells that a text is in none of the encodings that can be told
	// from each other.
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

// ReadFile is Read for a file, which Path finds. Its errors name the file.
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

// Read reads a text to its end and returns it as UTF-8 whose lines end in "\n",
// without byte-order marks. The text may be in UTF-8, UTF-16 or UTF-32, with a
// mark or without, and have the line ends of any system.
//
// Beyond limit bytes of UTF-8 the error is ErrTooLarge, and little more is read.
// A text in an older code page is ErrNotUTF8. Errors show nothing of the text,
// which may be a secret.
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
	return bytes.ReplaceAll(text, []byte("\n"+mark), []byte("\n"))
}

// Decode is Read for a text that is in memory already.
func Decode(data []byte) ([]byte, error) {
	return Read(bytes.NewReader(data), 2*len(data)) // two bytes of UTF-16 are at most three of UTF-8
}

// NewReader returns a reader of the text in r as UTF-8 whose lines end in "\n",
// without the byte-order mark at its beginning, for texts of any length. Unlike
// Read it does not check what is in UTF-8 already. It waits for the first bytes
// of r.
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
