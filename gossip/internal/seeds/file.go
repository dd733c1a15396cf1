package seeds

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/usertext"
)

const maxFileSize = 1 << 20

// cutFile returns the path of a file: seed. "file:7946" remains a host with a port.
func cutFile(seed string) (path string, isFile bool) {
	path, isFile = strings.CutPrefix(seed, "file:")
	if rest, isURL := strings.CutPrefix(path, "///"); isURL {
		path = "/" + rest
	}
	return path, isFile && (path == "" || strings.Trim(path, "0123456789") != "")
}

// resolveFile reads a file of seeds. It returns the addresses of the usable entries, and an error for the others.
func resolveFile(ctx context.Context, by Resolver, file Seed, own netip.Addr, found func([]netip.AddrPort),
) ([]netip.AddrPort, error) {
	if info, err := os.Stat(file.File); err == nil && !info.Mode().IsRegular() { // opening a pipe could block forever
		return nil, fmt.Errorf("%s is not a regular file", file.File)
	}
	data, err := usertext.ReadFile(file.File, maxFileSize)
	if err != nil {
		return nil, fmt.Errorf("cannot read the seed file: %w", err)
	}
	var entries []Seed
	var errs []error
	for i, line := range strings.Split(string(data), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for _, word := range usertext.List(line) {
			entry, err := Parse(word, file.Port)
			if err != nil || entry.File != "" || strings.ContainsAny(word, `"'{}=`) {
				errs = append(errs, fmt.Errorf("line %d has an entry that is not host, host:port or srv:name", i+1))
				break
			}
			entries = append(entries, entry)
		}
	}
	addrs, failures := resolveAll(ctx, by, random.Some(entries, Most), own, found)
	errs = append(errs, failures...)
	if len(addrs) == 0 && len(errs) == 0 {
		return nil, errEmptyFile
	}
	return random.Some(addrs, Most), errors.Join(errs[:min(len(errs), 3)]...)
}

var errEmptyFile = errors.New("the seed file lists no address")
