//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	postgresScript = flag.String("postgres-script", "docs/postgres.sh", "the `script` that the postgres workload tests")
	postgresPage   = flag.String("postgres-guide", "docs/features/postgres.md", "the `page` with its setup commands and its unit")
	thirdDatabase  = flag.Bool("third-database", false, "run PostgreSQL on three hosts instead of two")
)

const (
	kindInsert   = "insert"   // the server on Host acknowledged the row Value
	kindEligible = "eligible" // Host is the leader of the database, and its eligible set is Text
	kindRows     = "rows"     // the primary on Host has the rows in Text
)

// database is the example in docs/features/postgres.md on two of the three first voters, and optionally on a third
// host.
type database struct {
	bin   string
	hosts []*host
	rows  atomic.Uint64
}

func postgresWorkload() *workload {
	d := &database{}
	return &workload{
		name: "postgres", optIn: true,
		without:   []string{"wipe-disk", "restore-disk", "lose-host"}, // losing the only eligible copy needs an operator
		configure: d.configure, start: d.start, finish: d.readRows,
		recovered: insertsResume, recoveryLimit: 2**lease + time.Minute,
		check:   func(h history, f *findings) { checkEligible(h, f); checkRows(h, f) },
		targets: func(h history) []string { return slices.Repeat([]string{h.last(kindInsert, "").Host}, 2) },
		faults: []fault{
			{"reboot-primary", func(c *cluster, r *rand.Rand) (string, func()) {
				h := d.primary(c, r)
				return h.name, powerOff(h)
			}},
			{"standby-first", func(c *cluster, r *rand.Rand) (string, func()) {
				h := d.primary(c, r)
				bootPrimary, bootAll := kill(h), powerOff(c.hosts...)
				bootAll()
				time.Sleep(2 * *lease)
				return h.name + " boots last", bootPrimary
			}},
			{"stale-standby", func(c *cluster, r *rand.Rand) (string, func()) {
				h := d.primary(c, r)
				standbys := slices.DeleteFunc(slices.Clone(d.hosts), func(other *host) bool { return other == h })
				reconnect := impair([]*host{h}, standbys, cut)
				poll(30*time.Second, func() bool { return c.history.read().last(kindEligible, "").Text == h.name })
				time.Sleep(between(r, time.Second, 3*time.Second)) // the primary continues alone
				powerOn := powerOff(h)
				reconnect()
				time.Sleep(4 * *lease) // long enough for a Raft election and a grant
				return h.name + " loses its standbys, then power", powerOn
			}},
			{"move-and-back", func(c *cluster, r *rand.Rand) (string, func()) {
				h := d.primary(c, r)
				if !c.operate(h, "lead", "move", "db") {
					return "refused", nil
				}
				poll(30*time.Second, func() bool { return d.primary(c, r) != h })
				var output string
				poll(15*time.Second, func() (moved bool) { // refused until it has rejoined the set
					var code uint8
					output, code = h.run(*program, "lead", "move", "--to", h.name, "db")
					return code == 0
				})
				return output, nil
			}},
			{"voter-outage", func(c *cluster, r *rand.Rand) (string, func()) {
				down := shuffled(r, c.voters.names)[:len(c.voters.names)/2+1]
				var restarts []func()
				for _, name := range down {
					restarts = append(restarts, named(r, c.hosts, name).stop(agentUnit, syscall.SIGKILL))
				}
				time.Sleep(*lease)
				return fmt.Sprint(down), all(restarts)
			}},
		},
	}
}

func (d *database) primary(c *cluster, r *rand.Rand) *host {
	return named(r, d.hosts, c.history.read().last(kindInsert, "").Host)
}

func (d *database) configure(c *cluster) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(found) == 0 {
		must(errors.New("the postgres workload needs PostgreSQL 14 or later (Debian: postgresql)"))
	}
	d.bin, d.hosts = found[len(found)-1], []*host{c.hosts[0], c.hosts[1]}
	if *thirdDatabase {
		d.hosts = append(d.hosts, c.hosts[3])
	}
	for _, h := range d.hosts {
		h.disk.size = 192 << 20
		must(h.disk.format())
		h.settings = append(h.settings, "api.roles.app=user:postgres")
	}
}

// testDatabase fits the database on a small disk, and creates the client's table.
const testDatabase = `printf '%s\n' 'wal_keep_size = 24MB' 'max_wal_size = 16MB' 'min_wal_size = 2MB' \
	'shared_buffers = 8MB' 'dynamic_shared_memory_type = sysv' >>data/postgresql.conf
echo 'create table rows (n bigint)' | postgres --single postgres
sync data/postgresql.conf data/pg_hba.conf`

// start follows the setup in docs/features/postgres.md, with the paths and addresses of this run.
func (d *database) start(c *cluster) {
	c.needVoters()
	page, errPage := os.ReadFile(*postgresPage)
	script, errScript := filepath.Abs(*postgresScript)
	binary, errBinary := os.ReadFile(*program)
	tools := filepath.Join(scratch, "postgres-tools") // the originals may be out of that user's reach
	must(errors.Join(errPage, errScript, errBinary, os.Mkdir(tools, 0o755)))
	must(os.WriteFile(filepath.Join(tools, "heartbeat"), binary, 0o755))
	var peers []string
	for _, h := range d.hosts {
		peers = append(peers, h.addr.String())
	}
	for i, h := range d.hosts {
		dir := filepath.Join(h.disk.dir, "postgres")
		g, err := parsePostgresGuide(strings.NewReplacer(
			"/var/lib/postgresql/ha", dir, "/usr/lib/postgresql/15/bin", d.bin, "/usr/local/bin", tools,
			"docs/postgres.sh", script, "10.0.0.1,10.0.0.2,10.0.0.3", strings.Join(peers, ","), "%H", h.name,
			"--data-checksums", "--data-checksums --wal-segsize 1",
		).Replace(string(page)))
		must(err)
		asRoot := append([]string{"env", "HOME=" + dir}, g.environment...)
		asOwner := append([]string{"setpriv", "--reuid", g.user, "--regid", g.user, "--init-groups"}, asRoot...)
		run := func(as []string, commands string) {
			if output, code := h.run(slices.Concat(as, []string{"sh", "-ec", commands})...); code != 0 {
				must(fmt.Errorf("cannot set up PostgreSQL on %s: %s", h, output))
			}
		}
		run(asRoot, g.install)
		run(asOwner, g.password+"sync ~/.pgpass "+dir+" "+h.disk.dir)
		if i == 0 {
			run(asOwner, g.create+testDatabase)
			run(asRoot, g.eligible)
		}
		h.install("postgres", g.restartAfter, slices.Concat(asOwner, g.command)...)
		h.install("delete-old-copies", time.Second, "sh", "-c", `while sleep 1; do rm -rf "$0"/data.old-*; done`, dir)
		go d.insertForever(h)
	}
	go func() {
		for range time.Tick(300 * time.Millisecond) {
			go recordEligible(c.hosts[2]) // a request can hang on a lost voter for longer than a wrong leader lasts
		}
	}()
}

func recordEligible(h *host) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	if list, err := h.api.Leads(ctx); err == nil {
		for _, l := range list.Leads {
			if l.Name == "db" && l.Holder != "" {
				record(event{Kind: kindEligible, Host: l.Holder, Text: strings.Join(l.Eligible, " ")})
			}
		}
	}
}

func (d *database) psql(ctx context.Context, h *host, args ...string) *exec.Cmd {
	target := fmt.Sprintf("host=%s user=postgres password=CHANGE-ME target_session_attrs=read-write connect_timeout=2", h.addr)
	return exec.CommandContext(ctx, filepath.Join(d.bin, "psql"), append([]string{"-XAtq", "-v", "ON_ERROR_STOP=1", target}, args...)...)
}

// insertForever is a client that sticks to one server, so that it also finds a second or stale primary.
func (d *database) insertForever(h *host) {
	for ; ; time.Sleep(300 * time.Millisecond) {
		ctx, hangUp := context.WithCancel(context.Background())
		cmd := d.psql(ctx, h)
		in, errIn := cmd.StdinPipe()
		out, errOut := cmd.StdoutPipe()
		must(errors.Join(errIn, errOut, cmd.Start()))
		timeout := time.AfterFunc(3*time.Second, hangUp)
		// psql prints the returned row only after the commit has succeeded.
		for lines := bufio.NewScanner(out); ; time.Sleep(50 * time.Millisecond) {
			n := d.rows.Add(1)
			if _, err := fmt.Fprintf(in, "insert into rows values (%d) returning n;\n", n); err != nil || !lines.Scan() {
				break
			}
			if lines.Text() == fmt.Sprint(n) {
				record(event{Kind: kindInsert, Host: h.name, Value: n})
			}
			timeout.Reset(3 * time.Second)
		}
		hangUp()
		_ = cmd.Wait() // it fails whenever the server is not the primary
	}
}

func (d *database) readRows(c *cluster) {
	poll(time.Minute, func() bool {
		return slices.ContainsFunc(d.hosts, func(h *host) bool {
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			defer cancel()
			acknowledged := len(c.history.read().of(kindInsert))
			rows, err := d.psql(ctx, h, "-c", "select string_agg(n::text, ' ') from rows").Output()
			if err == nil {
				record(event{Kind: kindRows, Host: h.name, Value: uint64(acknowledged), Text: string(rows)})
			}
			return err == nil
		})
	})
}

// insertsResume returns the first acknowledged INSERT. It also requires that a standby is eligible again and that
// INSERTs continue with it, or a cluster that survives only one failover would pass.
func insertsResume(_ []string, calm history) (time.Duration, error) {
	inserts := calm.of(kindInsert)
	if len(inserts) == 0 {
		return 0, errors.New("no INSERT was acknowledged")
	}
	if !slices.ContainsFunc(calm.of(kindEligible), func(e event) bool {
		return strings.Contains(e.Text, " ") && e.At > inserts[0].At && e.At+time.Second < inserts[len(inserts)-1].At
	}) {
		return 0, errors.New("no INSERT was acknowledged with an eligible standby")
	}
	return inserts[0].At, nil
}

// checkEligible is needed beside checkRows because the script also refuses to promote a copy that is behind.
func checkEligible(h history, f *findings) {
	for _, e := range h.of(kindEligible) {
		if set := strings.Fields(e.Text); len(set) > 0 && !slices.Contains(set, e.Host) {
			f.violation("at %.1fs %s was the leader, but the eligible set was %v", (e.At - h[0].At).Seconds(), e.Host, set)
			return
		}
	}
}

func checkRows(h history, f *findings) {
	read, inserts := h.last(kindRows, ""), h.of(kindInsert)
	if read.Value == 0 {
		f.violation("no acknowledged row could be read back")
		return
	}
	present := map[string]bool{}
	for n := range strings.FieldsSeq(read.Text) {
		present[n] = true
	}
	var lost history
	var failovers []time.Duration
	for i, e := range inserts[:read.Value] {
		if !present[fmt.Sprint(e.Value)] {
			lost = append(lost, e)
		}
		if i > 0 && inserts[i-1].Host != e.Host {
			failovers = append(failovers, e.At-inserts[i-1].At)
		}
	}
	if len(lost) > 0 {
		f.violation("%d acknowledged rows are lost; %s acknowledged the first at %.1fs", len(lost), lost[0].Host, (lost[0].At - h[0].At).Seconds())
	}
	f.note("%d acknowledged rows, %d lost", read.Value, len(lost))
	if slices.Sort(failovers); len(failovers) > 0 {
		f.note("%d changes of primary; from the last acknowledged INSERT to the next: median %.1fs, longest %.1fs",
			len(failovers), failovers[len(failovers)/2].Seconds(), slices.Max(failovers).Seconds())
	}
}
