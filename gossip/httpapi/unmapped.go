package httpapi

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
)

// In a user namespace, Linux shows every user or group without a mapping under one overflow ID, usually 65534.
var (
	overflowUID = sync.OnceValue(func() int64 { return overflowID("uid") })
	overflowGID = sync.OnceValue(func() int64 { return overflowID("gid") })
)

// IsUnmappedUser reports whether a user ID stands for all users outside this process's user namespace. Such an ID
// identifies nobody, even if this process has it too.
func IsUnmappedUser(uid int) bool { return uid >= 0 && int64(uid) == overflowUID() }

func isUnmappedGroup(gid uint32) bool { return int64(gid) == overflowGID() }

// overflowID returns -1 if every ID has a mapping. kind is "uid" or "gid".
func overflowID(kind string) int64 {
	const none, usual = -1, 65534
	if runtime.GOOS != "linux" {
		return none
	}
	mappings, err := os.ReadFile("/proc/self/" + kind + "_map")
	_, noProc := os.Stat("/proc/self")
	lacksNamespaces := errors.Is(err, fs.ErrNotExist) && noProc == nil
	if lacksNamespaces || mapsAllIDs(string(mappings)) {
		return none
	}
	setting, _ := os.ReadFile("/proc/sys/kernel/overflow" + kind) // ProcSubset=pid hides it
	if id, err := strconv.ParseInt(strings.TrimSpace(string(setting)), 10, 64); err == nil {
		return id
	}
	return usual
}

// mapsAllIDs reads a uid_map or gid_map, whose third column is the length of a range.
func mapsAllIDs(mappings string) bool {
	const allIDs = 1<<32 - 1
	var total uint64
	for line := range strings.Lines(mappings) {
		if columns := strings.Fields(line); len(columns) == 3 {
			length, _ := strconv.ParseUint(columns[2], 10, 32)
			total += length
		}
	}
	return total == allIDs
}
