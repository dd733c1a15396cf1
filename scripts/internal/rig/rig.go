// Package rig runs real processes for the programs in scripts/: on this machine (Group), or on hosts that are network
// namespaces (Host) inside a sandbox that leaves nothing behind (RunSandbox).
package rig

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"time"
)

// Sleep waits for the duration, or returns the error of ctx.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Await repeats check until it succeeds or ctx ends, and returns its last error. The last call begins after the limit,
// so a pause of this process cannot cause a timeout.
func Await(ctx context.Context, limit time.Duration, check func() error) error {
	for end := time.Now().Add(limit); ; {
		late := time.Now().After(end)
		if err := check(); err == nil || late || Sleep(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}

// FromManual returns the code block that follows the comment <!-- name --> on a page of the manual.
func FromManual(page, name string) (string, error) {
	text, err := os.ReadFile(page)
	if err != nil {
		return "", err
	}
	found := regexp.MustCompile("(?s)<!-- " + regexp.QuoteMeta(name) + " -->\n```\n(.*?)```").FindSubmatch(text)
	if found == nil {
		return "", fmt.Errorf("%s has no %s", page, name)
	}
	return string(found[1]), nil
}
