//go:build system

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

// The kernel identifies each process on the socket, also by a supplementary group that /etc/group does not list.
func TestRolesOfLocalUsers(t *testing.T) {
	testtier.System(t)
	need(t, os.Getuid() == 0, "root")
	shared := t.TempDir()
	binary, socket := filepath.Join(shared, "heartbeat"), filepath.Join(shared, "api.sock")
	for _, argv := range [][]string{{"chmod", "755", shared, filepath.Dir(shared)}, {"install", "-m755", program, binary}} {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	a := newAgent(t, "n1", "API_SOCKET="+socket, "API_ROLES_READ=user:60001", "API_ROLES_APP=group:60100", "API_ROLES_ADMIN=group:60200")
	a.start()
	var many []uint32
	for gid := uint32(60101); gid <= 60200; gid++ {
		many = append(many, gid)
	}
	for _, tc := range []struct {
		user syscall.Credential
		may  int // of the commands
	}{
		{syscall.Credential{Uid: 60000, Gid: 60001}, 0},
		{syscall.Credential{Uid: 60001, Gid: 60001}, 1},
		{syscall.Credential{Uid: 60002, Gid: 60100}, 2},
		{syscall.Credential{Uid: 60003, Gid: 60003, Groups: []uint32{60100}}, 2},
		{syscall.Credential{Uid: 60004, Gid: 60004, Groups: many}, 3},
		{syscall.Credential{}, 3},
	} {
		for i, command := range []string{"members", "announce deploy v2", "tags set role=web"} {
			cmd := exec.Command(binary, strings.Fields(command)...)
			cmd.Dir, cmd.Env = shared, []string{"HEARTBEAT_ADDRESS=unix:" + socket}
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &tc.user}
			out, err := cmd.CombinedOutput()
			want := 4
			if i < tc.may {
				want = 0
			}
			if cmd.ProcessState.ExitCode() != want {
				t.Errorf("user %d, %s: %v, want exit code %d\n%s", tc.user.Uid, command, err, want, out)
			}
		}
	}
	if err := a.stop(); err != nil {
		t.Fatal(err)
	}
	eventually(t, a.logged(`"caller":"user:60000","role":"none"`, `"caller":"user:60004","role":"admin"`, `"caller":"user:root"`, `"caller_pid":`))
}

// Without roles or a token, the kernel says which user has connected to the port.
func TestOnlyTheOwnerControlsAnAgent(t *testing.T) {
	testtier.System(t)
	const refused = "... only root and the agent's user have... api.roles... 4"
	sh := hostWithoutPackage(t)
	sh.steps(
		`HOME=/run/nobody agent nobody n1 --set consul.address=127.0.0.1:8500 &`, "",
		`(as nobody heartbeat sessions open user-42 --ttl 5m --note "room 7") && heartbeat tags set by=root && heartbeat sessions`,
		"... user-42 ... room 7",
		`(as daemon heartbeat members -o names)`, "n1",
		`heartbeat status -o json | grep -c api_open || true`, "0",
		`(as daemon curl -s -o /dev/null -w '%{http_code}' -X PUT -d '{"Name": "web"}' 127.0.0.1:8500/v1/agent/service/register)`, "403",
	)
	for _, command := range []string{
		"tags set role=primary", "drain", "announce a b", "sessions close user-42", "keys rotate", "reload", "leave",
		"sessions", "sessions find user-42", "sessions releases", "sessions watch",
	} {
		sh.steps(`(as daemon heartbeat `+command+`) || echo $?`, refused)
	}
}

func TestConfigCheckRejectsATaskWithoutItsRole(t *testing.T) {
	testtier.System(t)
	const check = `heartbeat config check 2>&1 | grep -o -e 'leader work runs as nobody, who lacks the app role[, ]*[a-z]*' -e 'valid: 2 tasks'`
	const valid, rejected = "valid: 2 tasks", "leader work runs as nobody, who lacks the app role, so"
	sh := installedHost(t)
	sh.steps(`cat >/etc/heartbeat/tasks/shop.yaml <<END
leaders: {work: {command: [sleep, 1h], user: nobody}}
hooks: {hook: {command: ["true"], user: nobody}}
END
		heartbeat keygen --token token >/dev/null --token-for 60900:0:/etc/heartbeat/token`, "")
	for api, want := range map[string]string{
		`{}`:                        rejected,
		`{roles: {read: [local]}}`:  rejected,
		`{roles: {admin: [local]}}`: valid,
		`{socket: /run/heartbeat/heartbeat.sock, roles: {read: [local], app: ["user:daemon"]}}`: rejected,
		`{socket: /run/heartbeat/heartbeat.sock, roles: {app: ["user:nobody"]}}`:                valid,
		`{socket: /run/heartbeat/heartbeat.sock, roles: {app: ["group:heartbeat-app"]}}`:        valid,
		`{token_file: /etc/heartbeat/token}`:                                                    "leader work runs as nobody, who lacks the app role unless " + valid,
	} {
		sh.steps(`echo 'api: `+api+`' >/etc/heartbeat/agent.yaml; `+check, want)
	}
}
