package journal

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func written(t *testing.T) *File {
	t.Helper()
	f := &File{Path: filepath.Join(t.TempDir(), "journal")}
	t.Cleanup(func() { f.Close() })
	if err := f.Rewrite([]byte("header"), [][]byte{make([]byte, 1<<16)}); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestAppendToARemovedFileFails(t *testing.T) {
	f := written(t)
	if err := os.Remove(f.Path); err != nil {
		t.Skip(err) // Windows does not remove an open file
	}
	if f.Append([]byte("header"), nil) == nil {
		t.Error("a write to a removed file counts as durable")
	}
}

func TestTruncatedFileIsCalledDamaged(t *testing.T) {
	ignore := func([]byte) error { return nil }
	for pages := range 8 {
		f := written(t)
		if err := errors.Join(f.Close(), os.Truncate(f.Path, int64(pages*os.Getpagesize()))); err != nil {
			t.Fatal(err)
		}
		if err := f.Read(ignore, ignore); !errors.Is(err, ErrDamaged) || strings.Contains(err.Error(), "runtime error") {
			t.Errorf("%d pages: the error is %v", pages, err)
		}
	}
}

func TestMemoryFaultIsCalledDamage(t *testing.T) {
	err := guard(func() error { return *[]*error{nil}[0] })
	if !errors.Is(err, ErrDamaged) || strings.Contains(err.Error(), "runtime error") {
		t.Errorf("the error is %v", err)
	}
}

func TestFileIsRewrittenAfterATruncation(t *testing.T) {
	ignore := func([]byte) error { return nil }
	for pages := range 24 {
		f := written(t)
		if err := os.Truncate(f.Path, int64(pages*os.Getpagesize())); err != nil {
			t.Skip(err) // Windows does not truncate a mapped file
		}
		if f.Appendable() {
			t.Errorf("%d pages: the truncation is not noticed", pages)
		}
		_ = f.Append([]byte("header"), [][]byte{{1}}) // as if it came just after that check
		if err := errors.Join(f.Rewrite([]byte("header"), nil), f.Close(), f.Read(ignore, ignore)); err != nil {
			t.Errorf("%d pages: %v", pages, err)
		}
	}
}
