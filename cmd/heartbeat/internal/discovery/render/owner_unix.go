//go:build unix

package render

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

func copyOwner(f *os.File, from fs.FileInfo) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	have, want := info.Sys().(*syscall.Stat_t), from.Sys().(*syscall.Stat_t)
	if have.Uid == want.Uid && have.Gid == want.Gid {
		return nil
	}
	if err := f.Chown(int(want.Uid), int(want.Gid)); err != nil {
		return fmt.Errorf("cannot keep its owner and group %d:%d: %w; run as that user and group, or chown the file",
			want.Uid, want.Gid, errors.Unwrap(err))
	}
	return nil
}
