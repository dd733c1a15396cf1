//go:build unix

package e2e

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

var databaseTakeovers = flag.Int("database-takeovers", 1, "how often the machine of the primary dies")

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
	port = freePort(t, "127.64.2.2")
	return &server{t: t, as: as, args: []string{filepath.Join(bin, "postgres"), "-D", data, "-k", dir, "-h", "127.64.2.2", "-p", strconv.Itoa(port)}}, port, filepath.Join(bin, "pg_isready")
}

// databases are two machines with PostgreSQL, one of which leads.
type databases struct {
	t        *testing.T
	bin, dir string
	as       *syscall.Credential
	script   string // a copy of testdata/promote.sh
	machines [2]*databaseMachine
}

type databaseMachine struct {
	*agent
	host, data string
	port       int
	run        *server // heartbeat lead run
}

// command is one of PostgreSQL's programs for a machine.
func (d *databases) command(m *databaseMachine, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(d.bin, program), args...)
	cmd.Env = append(os.Environ(), "PGDATA="+m.data, "LC_ALL=C")
	cmd.Dir, cmd.SysProcAttr = d.dir, &syscall.SysProcAttr{Credential: d.as}
	return cmd
}

func (d *databases) do(m *databaseMachine, program string, args ...string) {
	d.t.Helper()
	cmd := d.command(m, program, args...)
	log, err := os.CreateTemp(d.t.TempDir(), "log") // no pipe: what it leaves running would keep that open
	if err != nil {
		d.t.Fatal(err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Run(); err != nil {
		text, _ := os.ReadFile(log.Name())
		d.t.Fatalf("%v: %v\n%s", cmd, err, text)
	}
}

// configure has a machine's PostgreSQL listen at its own address.
func (d *databases) configure(m *databaseMachine) {
	d.t.Helper()
	file, err := os.OpenFile(filepath.Join(m.data, "postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		d.t.Fatal(err)
	}
	defer file.Close()
	if _, err := fmt.Fprintf(file, "\nlisten_addresses = '%s'\nport = %d\nunix_socket_directories = ''\nsynchronous_standby_names = '*'\n", m.host, m.port); err != nil {
		d.t.Fatal(err)
	}
}

// follow makes a machine the standby of the other one, from nothing.
func (d *databases) follow(m, primary *databaseMachine) {
	d.t.Helper()
	if err := os.RemoveAll(m.data); err != nil {
		d.t.Fatal(err)
	}
	d.do(m, "pg_basebackup", "-D", m.data, "-R", "-c", "fast", "-h", primary.host, "-p", strconv.Itoa(primary.port))
	d.configure(m)
	d.do(m, "pg_ctl", "start", "-w", "-l", filepath.Join(d.dir, "standby.log"))
}

// lead starts `heartbeat lead run` on a machine.
func (d *databases) lead(m *databaseMachine) {
	d.t.Helper()
	m.run = &server{t: d.t, as: d.as, args: []string{
		"env", "PGDATA=" + m.data, "PATH=" + d.bin + ":" + os.Getenv("PATH"), "HEARTBEAT_ADDRESS=" + m.api, program, "lead", "run", "db", "--", d.script,
	}}
	m.run.start()
}

// die ends all processes of a machine.
func (m *databaseMachine) die() {
	m.signal(syscall.SIGKILL)
	m.run.kill() // and with it, all that it has started
	<-m.done
}

// connect is psql at whichever machine takes writes.
func (d *databases) connect(args ...string) *exec.Cmd {
	a, b := d.machines[0], d.machines[1]
	return d.command(a, "psql", append([]string{"-XAtq", "-v", "ON_ERROR_STOP=1", fmt.Sprintf(
		"host=%s,%s port=%d,%d dbname=postgres user=%s target_session_attrs=read-write connect_timeout=2", a.host, b.host, a.port, b.port, d.user())}, args...)...)
}

func (d *databases) user() string {
	if d.as != nil {
		return "postgres"
	}
	me, err := user.Current()
	if err != nil {
		d.t.Fatal(err)
	}
	return me.Username
}

// writer writes one row after the other and notes which were acknowledged.
type writer struct {
	mu    sync.Mutex
	next  int
	acked []int
}

// write goes on until quit is closed, at each primary that there is.
func (w *writer) write(d *databases, quit chan struct{}) {
	for {
		select {
		case <-quit:
			return
		default:
		}
		cmd := d.connect()
		in, err := cmd.StdinPipe()
		out, problem := cmd.StdoutPipe()
		if err := errors.Join(err, problem, cmd.Start()); err != nil {
			d.t.Error(err)
			return
		}
		done := make(chan struct{})
		go func() {
			select {
			case <-quit:
				_ = cmd.Process.Kill() // the last row may wait for a standby
			case <-done:
			}
		}()
		w.session(in, bufio.NewScanner(out), quit)
		_ = in.Close()
		_ = cmd.Wait() // it fails whenever the primary does
		close(done)
	}
}

func (w *writer) session(in io.Writer, out *bufio.Scanner, quit chan struct{}) {
	for {
		select {
		case <-quit:
			return
		default:
		}
		w.mu.Lock()
		w.next++
		n := w.next
		w.mu.Unlock()
		if _, err := fmt.Fprintf(in, "insert into rows values (%d) returning n;\n", n); err != nil || !out.Scan() {
			return
		}
		w.mu.Lock()
		w.acked = append(w.acked, n)
		w.mu.Unlock()
	}
}

func (w *writer) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked)
}

// rows are those that the primary has.
func (d *databases) rows() (map[int]bool, error) {
	out, err := d.connect("-c", "select n from rows").Output()
	if err != nil {
		return nil, err
	}
	rows := map[int]bool{}
	for line := range strings.Lines(string(out)) {
		n, err := strconv.Atoi(strings.TrimSpace(line))
		if err != nil {
			return nil, err
		}
		rows[n] = true
	}
	return rows, nil
}

// TestDatabaseTakeover checks that a daemonized server dies with its leader and that the next leader's copy has every
// acknowledged row. It does not show that writes resume: the test rebuilds the standby itself.
func TestDatabaseTakeover(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	d := &databases{t: t}
	d.bin, d.dir, d.as = databaseUser(t)
	d.script = filepath.Join(d.dir, "be-primary")
	text, err := os.ReadFile("testdata/promote.sh")
	if err := errors.Join(err, os.WriteFile(d.script, text, 0o755)); err != nil {
		t.Fatal(err)
	}
	voter := newAgent(t, "n3")
	seed := "CLUSTER_SEEDS=" + voter.start().Advertise
	for i := range d.machines {
		m := &databaseMachine{host: fmt.Sprint("127.64.3.", i+1), data: filepath.Join(d.dir, fmt.Sprint("data", i))}
		m.port = freePort(t, m.host)
		api := fmt.Sprint("127.0.0.1:", freePort(t, "127.0.0.1")) // the database's user may not open the agent's folder
		m.agent = newAgent(t, fmt.Sprint("n", i+1), seed, "API_ADDRESS="+api)
		m.api = api
		if m.client, err = httpapi.NewClient(httpapi.ClientConfig{Address: api}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(m.client.Close)
		m.start()
		d.machines[i] = m
	}
	eventually(t, voter.sees(3, 0, 0))
	if _, errs, status := heartbeat(t, nil, "lead", "voters", "n1", "n2", "n3", "--new", "--lease", "3s", "--address", voter.api); status != 0 {
		t.Fatalf("status %d: %s", status, errs)
	}
	primary, standby := d.machines[0], d.machines[1]
	d.do(primary, "initdb", "-A", "trust", "-N", "--no-instructions")
	d.configure(primary)
	d.lead(primary)
	t.Cleanup(func() {
		for _, m := range d.machines {
			if m.run != nil {
				m.run.kill()
			}
			_ = d.command(m, "pg_ctl", "stop", "-m", "immediate").Run() // the standby is not part of it
			if t.Failed() {
				t.Logf("--- lead run at %s ---\n%s", m.name, &m.run.log)
			}
		}
	})
	eventually(t, func() error {
		_, err := d.connect("-c", "set synchronous_commit = local; create table rows (n int)").Output()
		return err
	})
	d.follow(standby, primary)
	d.lead(standby)

	w, quit := &writer{}, make(chan struct{})
	var writers sync.WaitGroup
	for range 4 {
		writers.Go(func() { w.write(d, quit) })
	}
	defer writers.Wait()
	defer close(quit)
	for range *databaseTakeovers {
		before := w.count()
		eventually(t, func() error {
			if more := w.count() - before; more < 100 {
				return fmt.Errorf("%d rows were acknowledged, want 100", more)
			}
			return nil
		})
		began := time.Now()
		primary.die()
		var rows map[int]bool
		eventually(t, func() (err error) { rows, err = d.rows(); return err })
		took := time.Since(began)
		w.mu.Lock()
		acked := w.acked
		w.mu.Unlock()
		lost := 0
		for _, n := range acked {
			if !rows[n] {
				lost++
			}
		}
		t.Logf("%s died, and %s answered a SELECT after %v; %d of %d acknowledged rows are lost", primary.name, standby.name, took.Round(10*time.Millisecond), lost, len(acked))
		if lost > 0 {
			t.Errorf("%d of %d acknowledged rows are lost", lost, len(acked))
		}
		primary, standby = standby, primary
		standby.start()
		d.follow(standby, primary)
		d.lead(standby)
	}
}
