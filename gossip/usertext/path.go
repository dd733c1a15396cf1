package usertext

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Path returns the path that somebody means who writes ~/data in a place where no
// shell replaces the ~, or whose file of variables ends its lines in CRLF or has
// its values in quotes. A file that is really called like that is left alone. The
// error tells that there is no home directory.
func Path(path string) (string, error) {
	if _, err := os.Lstat(path); err == nil {
		return path, nil
	}
	path = Unquote(strings.TrimSpace(path))
	for _, home := range []string{"~", "$HOME", "${HOME}"} {
		rest, ok := strings.CutPrefix(path, home)
		if !ok || rest != "" && rest[0] != filepath.Separator {
			continue
		}
		dir, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("%q cannot be found: %w; use an absolute path", path, err)
		}
		return filepath.Join(dir, rest), nil
	}
	return path, nil
}

// Unquote takes away quotation marks around a value, which a shell would have
// taken away.
func Unquote(value string) string {
	if n := len(value); n > 1 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
		return value[1 : n-1]
	}
	return value
}
