package usertext

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Path cleans up a path that no shell has expanded. It removes surrounding white space and quotes, and expands a
// leading ~ or $HOME. If a file with the literal name exists, the path is returned unchanged. It fails only if there is
// no home directory.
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

// Unquote removes matching quotation marks around a value, as a shell would.
func Unquote(value string) string {
	if n := len(value); n > 1 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
		return value[1 : n-1]
	}
	return value
}
