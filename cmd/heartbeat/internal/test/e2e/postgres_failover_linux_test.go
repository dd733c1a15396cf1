//go:build system

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

// dbHost runs docs/postgres.sh beside an agent. The hosts share the loopback address and differ in their ports.
type dbHost struct {
	*agent
	data string
	env  []string
	as   *syscall.Credential
	log  *syncBuffer
	halt func() // stops the unit
}

// dbPair returns a primary with 100 rows and its eligible standby.
func dbPair(t *testing.T) (primary, standby *dbHost) {
	bin, dir, as := databaseUser(t)
	t.Parallel()
	for name, source := range map[string]string{"heartbeat": program, "postgres.sh": "../../../../../docs/postgres.sh"} {
		data, err := os.ReadFile(source)
		err = errors.Join(err, writeExecutable(filepath.Join(dir, name), data))
		if err != nil {
			t.Fatal(err)
		}
	}
	owner := fmt.Sprint(os.Getuid())
	if as != nil {
		owner = fmt.Sprint(as.Uid)
	}
	ports, hosts := []int{testport.Reserve(t, "127.0.0.1"), testport.Reserve(t, "127.0.0.1")}, []*dbHost{}
	for i, a := range startCluster(t, 2, "API_ROLES_APP=user:"+owner) {
		h := &dbHost{agent: a, data: filepath.Join(dir, a.name, "data"), as: as}
		h.env = []string{
			"PATH=" + dir + ":" + bin + ":" + os.Getenv("PATH"), "HOME=" + dir, "HEARTBEAT_ADDRESS=" + a.api, "NODE=" + a.name,
			"PGDATA=" + h.data, fmt.Sprint("PGPORT=", ports[i]), "PGHOST=127.0.0.1", "PGDATABASE=postgres",
			fmt.Sprintf("PEERS=127.0.0.1,127.0.0.1 port=%d,%d", ports[0], ports[1]),
		}
		if err := errors.Join(os.Chmod(filepath.Dir(a.home), 0o711), os.Chmod(a.home, 0o711)); err != nil {
			t.Fatal(err)
		}
		h.do(`mkdir "${PGDATA%/*}"`)
		hosts = append(hosts, h)
	}
	primary, standby = hosts[0], hosts[1]
	primary.do(initDB)
	primary.succeed("lead", "voters", "n1", "--new")
	primary.succeed("lead", "eligible", "db", "n1")
	primary.boot()
	standby.boot()
	primary.await(`psql -c 'create table rows as select generate_series(1, 100)'`)
	primary.await(bothEligible)
	return primary, standby
}

const (
	initDB = `initdb -A trust -N --wal-segsize 1 >/dev/null
		printf '%s\n' 'fsync = off' 'max_connections = 5' 'wal_keep_size = 16MB' "listen_addresses = '127.0.0.1'" >>$PGDATA/postgresql.conf
		postgres --single postgres </dev/null >/dev/null` // a standby refuses a lower max_connections than the last run's
	bothEligible = `[ $(heartbeat lead eligible db | wc -l) = 2 ]`
	// addRows returns when the stored position covers 100 more rows.
	addRows = `lsn=$(psql -XAtq -c 'insert into rows select generate_series(1, 100)' -c 'select pg_current_wal_lsn()')
		until [ $(psql -XAtc "select '$(heartbeat lead eligible db --show-position | cut -d' ' -f3)'::pg_lsn >= '$lsn'") = t ]
		do sleep 0.3; done`
)

func (h *dbHost) command(args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", h.env, &syscall.SysProcAttr{Credential: h.as}
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

func (h *dbHost) try(script string) error {
	if out, err := h.command("timeout", "90", "sh", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("on %s: %s: %w\n%s", h.name, script, err, out)
	}
	return nil
}

func (h *dbHost) do(script string) {
	h.t.Helper()
	if err := h.try(script); err != nil {
		h.t.Fatal(err)
	}
}

func (h *dbHost) await(script string) {
	h.t.Helper()
	eventually(h.t, func() error { return h.try(script) })
}

func (h *dbHost) awaitRows(n int) {
	h.t.Helper()
	h.await(fmt.Sprintf(`[ "$(psql -XAtc 'select count(*) from rows' target_session_attrs=read-write)" = %d ]`, n))
}

// boot starts the unit's command once.
func (h *dbHost) boot() {
	cmd := h.command("sh", "-c",
		`exec heartbeat lead run db --eligible --tries 1 --grace 30s --standby "postgres.sh standby" -- postgres.sh primary`)
	log := &syncBuffer{}
	h.log, cmd.Stdout, cmd.Stderr = log, log, log
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	halt := sync.OnceFunc(func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() })
	h.halt = halt
	h.t.Cleanup(func() {
		if halt(); h.t.Failed() {
			h.t.Logf("--- the database on %s ---\n%s", h.name, log)
		}
	})
}

func (h *dbHost) awaitLog(text string) {
	h.t.Helper()
	eventually(h.t, func() error { return h.log.contains(text) })
}

// haltBoth stops the standby while the primary's script is paused, so that both stay eligible.
func haltBoth(primary, standby *dbHost) {
	const script = `$(ps -o ppid= -p $(head -n 1 $PGDATA/postmaster.pid))`
	primary.do("kill -STOP " + script)
	standby.halt()
	primary.do("kill -KILL " + script)
	primary.halt()
	primary.do(bothEligible)
}

func TestPostgresPromotesOnlyACurrentCopy(t *testing.T) {
	testtier.System(t)
	primary, standby := dbPair(t)
	standby.do(`pg_basebackup -D $PGDATA.snapshot -c fast -N -d "host=$PEERS target_session_attrs=read-write"`)
	primary.do(addRows)
	haltBoth(primary, standby)
	for _, tc := range [][2]string{
		{"rm -r $PGDATA; " + initDB, "is not a copy of database system"},
		{"rm -r $PGDATA; mv $PGDATA.snapshot $PGDATA", "may lack acknowledged writes"},
	} {
		standby.do(tc[0])
		standby.boot()
		standby.awaitLog(tc[1])
		standby.halt()
	}
	primary.boot()
	primary.awaitRows(200)
	standby.boot()
	primary.do(addRows)
	primary.await(bothEligible)
	primary.halt()
	standby.awaitRows(300)
}

func TestPostgresKeepsTheCopyThatItReplaces(t *testing.T) {
	testtier.System(t)
	primary, standby := dbPair(t)
	standby.halt()
	primary.do(addRows)
	primary.halt()
	standby.do(`mkdir $PGDATA.new; touch $PGDATA.new/PG_VERSION`) // an interrupted base backup
	eventually(t, standby.says(0, "lead eligible db n2"))
	standby.boot()
	standby.awaitRows(100)
	primary.boot()
	primary.await(bothEligible)
	primary.halt()
	primary.do(`rm -f $PGDATA.old-*/standby.signal; echo 'select count(*) from rows' | postgres --single -D $PGDATA.old-* postgres | grep '"200"'`)
}

func TestPostgresOutlastsExhaustedConnections(t *testing.T) {
	testtier.System(t)
	primary, standby := dbPair(t)
	// Five clients take all connections, and commit only once the primary has noticed that its standby is gone.
	primary.do(`exec >/dev/null 2>&1; for i in 1 2 3 4 5; do
		(while [ ! -e $PGDATA.go ] && [ -e $PGDATA ]; do sleep 0.2; done; echo 'insert into rows values (0)') | psql -X &
		done`)
	primary.await(`[ $(psql -XAt -d replication=database -c "select count(*) from pg_stat_activity
		where backend_type = 'client backend'") = 5 ]`)
	standby.halt()
	primary.await(`[ "$(heartbeat lead eligible db)" = n1 ]`)
	primary.do(`touch $PGDATA.go`)
	primary.awaitRows(105)
}
