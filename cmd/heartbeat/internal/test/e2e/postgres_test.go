//go:build unix

package e2e

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"heartbeat/cmd/heartbeat/internal/test/testport"
)

// databaseUser is whom PostgreSQL runs as, which is never root, and a folder of his.
func databaseUser(t *testing.T) (bin, dir string, as *syscall.Credential) {
	t.Helper()
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	need(t, err == nil && len(found) > 0, "PostgreSQL (Debian: postgresql)")
	dir, err = os.MkdirTemp("", "heartbeat-pg") // every folder above has to let its user in
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if os.Getuid() == 0 {
		owner, err := user.Lookup("postgres")
		if err != nil {
			t.Fatal(err)
		}
		uid, _ := strconv.Atoi(owner.Uid) // numbers on Unix
		gid, _ := strconv.Atoi(owner.Gid)
		as = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		if err := os.Chown(dir, uid, gid); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Dir(found[0]), dir, as
}

// postgres prepares a database.
func postgres(t *testing.T) (s *server, port int, isReady string) {
	t.Helper()
	bin, dir, as := databaseUser(t)
	data := filepath.Join(dir, "data")
	initdb := exec.Command(filepath.Join(bin, "initdb"), "-D", data, "-A", "trust", "-N", "--no-instructions")
	initdb.Dir, initdb.SysProcAttr = dir, &syscall.SysProcAttr{Credential: as}
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	port = testport.Reserve(t, "127.64.2.2")
	return &server{t: t, as: as, args: []string{filepath.Join(bin, "postgres"), "-D", data, "-k", dir, "-h", "127.64.2.2", "-p", strconv.Itoa(port)}}, port, filepath.Join(bin, "pg_isready")
}
