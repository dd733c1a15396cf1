package e2e

import (
	"os"
	"testing"

	"heartbeat/simulator/testtier"
)

// installedHost returns a shell on a host of its own that has the package's user and directories. `as USER COMMAND...`
// becomes the command, and `agent USER NAME FLAGS...` an agent.
func installedHost(t *testing.T) *readerShell {
	testtier.Need(t, os.Getuid() == 0, "root")
	for _, name := range []string{"bash", "ip", "unshare", "setpriv"} {
		testtier.NeedProgram(t, name)
	}
	t.Parallel()
	sh := newReaderShell(t)
	sh.steps(`mount -t tmpfs -o mode=755 run /run && mount -t tmpfs -o mode=755 lib /var/lib &&
		cp -a /etc /run/etc && mount --bind /run/etc /etc && rm -rf /run/etc/heartbeat &&
		install -D "$(command -v heartbeat)" /run/bin/heartbeat && PATH=/run/bin:$PATH && hash -r &&
		sed -i '/^heartbeat:/d' /etc/passwd && echo heartbeat:x:60900:60900::/var/lib/heartbeat:/bin/false >>/etc/passwd &&
		sed -i '/^heartbeat-app:/d' /etc/group && echo heartbeat-app:x:60901: >>/etc/group &&
		install -d -m 1775 -g 60900 /etc/heartbeat && install -d -m 755 /etc/heartbeat/tasks /run/work &&
		install -m 644 /dev/null /etc/heartbeat/agent.yaml && install -d -o 60900 /var/lib/heartbeat /run/heartbeat &&
		install -d -o nobody /run/nobody && cd /run/work && umask 022
		as() { exec setpriv --reuid "$1" --regid "$(id -g "$1")" --clear-groups "${@:2}"; }
		agent() { as "$1" heartbeat agent --name "$2" --bind 127.0.0.1 "${@:3}" >"$2.log" 2>&1; }`, "")
	return sh
}

// While the unit is stopped, another user runs an agent at the default address.
func TestRootActsOnlyForTheSystemAgent(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const refused = "... a process of user nobody listens there, which is not the system agent... `heartbeat agent`... 3"
	for name, c := range map[string]struct{ setup, waiting string }{
		"as packaged": {"true", "... 127.0.0.1:7980 (a process of user nobody listens there..."},
		"after init":  {"heartbeat init --bind 127.0.0.1 >init.log", "... unix:/run/heartbeat/heartbeat.sock (no such file..."},
	} {
		t.Run(name, func(t *testing.T) {
			installedHost(t).steps(
				c.setup, "",
				`agent nobody other --data-dir /run/nobody & other=$!`, "",
				`(as nobody heartbeat lead voters other --new --lease 3s)`, "other ...",
				`echo '{{range members}}{{.Node}}{{end}}' >/etc/heartbeat/tasks/t.tmpl
				cat >/etc/heartbeat/tasks/shop.yaml <<END
virtual_ips: {vip: {address: 10.0.0.9/24, dev: eth0}}
templates: {lb: {source: t.tmpl, file: /run/work/lb}}
hooks: {hook: {initial: true, command: [touch, /run/work/hooked]}}
END
				heartbeat tasks run >tasks.log 2>&1 &`, "",
				`grep -m1 ^vip: tasks.log`, c.waiting,
				`grep -m1 ^hook: tasks.log`, c.waiting,
				`grep -m1 ^lb: tasks.log`, c.waiting,
				`heartbeat members || echo $?`, refused,
				`export HEARTBEAT_ADDRESS=127.0.0.1:7980`, "",
				`heartbeat render --once /etc/heartbeat/tasks/t.tmpl lb || echo $?`, refused,
				`heartbeat lead run x --agent-within 0s -- touch hooked || echo $?`, refused,
				`heartbeat events --initial --run -- touch hooked || echo $?`, refused,
				`heartbeat sessions watch --agent-within 0s --release -- touch hooked || echo $?`, refused,
				`unset HEARTBEAT_ADDRESS; find . -name lb -o -name hooked; `+virtualIPs, "addresses:",

				`kill $other; wait $other
				agent heartbeat n1 --config /etc/heartbeat/agent.yaml --data-dir /var/lib/heartbeat &`, "",
				`cat n1.log`, "...the agent is up...",
				`heartbeat lead voters n1 --new --lease 3s`, "n1 ...",
				`cat lb; ls hooked; `+virtualIPs, "n1 hooked addresses: eth0 10.0.0.9/24",
			)
		})
	}
}

// hostWithoutPackage is like installedHost, but has none of the package's files.
func hostWithoutPackage(t *testing.T) *readerShell {
	sh := installedHost(t)
	sh.steps(`rm -r /etc/heartbeat /var/lib/heartbeat /run/heartbeat`, "")
	return sh
}

func TestCommandsObeyOnlyATrustedAgentWithoutThePackage(t *testing.T) {
	testtier.System(t)
	const refused = "... a process of user nobody listens there, whom this command does not trust... --address unix:PATH... 3"
	hostWithoutPackage(t).steps(
		`echo '{{range members}}{{.Node}}{{end}}' >t.tmpl; heartbeat keygen --out new.key >/dev/null
		HOME=/run/nobody agent nobody other --set api.socket=/run/nobody/api &`, "",
		`heartbeat members -o names`, "other",
		`heartbeat render --once t.tmpl lb || echo $?`, refused,
		`(as daemon heartbeat render --once t.tmpl lb) || echo $?`, refused,
		`heartbeat lead run x --agent-within 0s -- touch hooked || echo $?`, refused,
		`heartbeat lead held x || echo $?`, refused,
		`heartbeat events --initial --run -- touch hooked || echo $?`, refused,
		`heartbeat sessions watch --agent-within 0s --release -- touch hooked || echo $?`, refused,
		`heartbeat keys install new.key || echo $?`, refused,
		`find . -name lb -o -name hooked; echo end`, "end",
		`SUDO_UID=$(id -u nobody) heartbeat render --once t.tmpl sudo >/dev/null && cat sudo`, "other",
		`heartbeat render --once t.tmpl chosen --address unix:/run/nobody/api >/dev/null && cat chosen`, "other",

		`install -d -o 65532 /run/pod
		HOME=/run/pod setpriv --reuid 65532 --regid 65532 --clear-groups heartbeat agent --name pod --bind 127.0.0.1 \
			--port 7001 --api 127.0.0.1:7981 >pod.log 2>&1 &`, "",
		`heartbeat render --once t.tmpl pod --address 7981 >/dev/null && cat pod`, "pod",
	)
}

func TestOtherEndpointsOfAnInstalledHost(t *testing.T) {
	testtier.System(t)
	const render = `echo '{{range members}}{{.Node}}{{end}}' | heartbeat render --once - out >/dev/null --address `
	installedHost(t).steps(
		`ip address add 10.0.0.1/24 dev eth0; ip address add 10.0.0.2/24 dev eth0
		heartbeat keygen --token token >/dev/null --token-for 60900:0:/etc/heartbeat/token --token-for "$(id -u nobody):0:/run/nobody/token"
		HOME=/var/lib/heartbeat agent heartbeat n1 --port 7001 --api :7981 --set api.token_file=/etc/heartbeat/token &
		HOME=/run/nobody agent nobody other --port 7002 --api :7982 --set api.token_file=/run/nobody/token --set api.socket=/run/nobody/api &
		install -d -m 1777 /run/shared; HOME=/run/nobody agent nobody third --port 7003 --api unix:/run/shared/api &
		export HEARTBEAT_TOKEN_FILE=/etc/heartbeat/token`, "",
		`for host in 127.0.0.1 '[::1]' 10.0.0.1 10.0.0.2; do `+render+`$host:7981 && cat out; done`, "n1 n1 n1 n1",
		`for host in 127.0.0.1 '[::1]' 10.0.0.1 10.0.0.2; do `+render+`$host:7982 || true; done 2>&1 | grep -c 'user nobody'`, "4",
		render+`unix:/run/shared/api || true`, "... user nobody ...",
		render+`unix:/run/nobody/api && cat out`, "other",
		`heartbeat members --address 127.0.0.1:7982`, "... other ...",

		// Root neither writes nor reads through a link of the agent's user.
		`cp token before; (as heartbeat ln -s /run/work/token /etc/heartbeat/link); export HEARTBEAT_ADDRESS=127.0.0.1:7981`, "",
		`echo x | heartbeat render --once - /etc/heartbeat/link || true`, "... another user controls...",
		`heartbeat render --once /etc/heartbeat/link leak || true`, "... another user controls...",
		`heartbeat render --once <(echo piped) out >/dev/null && cat out`, "piped",
		`install -d -m 777 volume; echo mounted >volume/..data; ln -s ..data volume/t; mount --bind -o ro volume volume
		heartbeat render --once volume/t out >/dev/null && cat out`, "mounted", // as a ConfigMap is
		`heartbeat doctor --bundle /etc/heartbeat/link >/dev/null || true`, "... another user controls...",
		`heartbeat sessions watch --remember /etc/heartbeat/link || true`, "... another user controls...",
		`heartbeat members --token-file /etc/heartbeat/link || true`, "... another user controls...",
		`heartbeat keygen --if-missing --token /etc/heartbeat/link --token-for 60900:0:copy || true`, "... another user controls...",
		`cmp token before && echo same`, "same",
	)
}

func TestTheMostHooksAllRun(t *testing.T) {
	testtier.System(t)
	leaderHost(t).steps(
		`install -d -m 755 tasks ran; chmod go-w .
		{ echo hooks:; for i in $(seq 256); do echo "  h$i: {kind: announcement, command: [touch, $PWD/ran/$i]}"; done; } >tasks/all.yaml
		chmod 644 tasks/all.yaml
		heartbeat tasks run --dir tasks --control tasks.sock >tasks.log 2>&1 &`, "",
		`heartbeat announce deploy $RANDOM >/dev/null; sleep 2; ls ran | wc -l`, "256",
	)
}

func TestRootRunsNoProgramOfAnotherUser(t *testing.T) {
	testtier.System(t)
	const check = `heartbeat config check 2>&1 | tr -s '\n ' ' ' | grep -o -e 'could choose what the tasks run' -e 'valid: 1 task'`
	const valid, refused = "valid: 1 task", "could choose what the tasks run"
	sh := installedHost(t)
	sh.steps(`install -m 755 /bin/true /run/nobody/own; install -m 777 /bin/true writable; install -m 755 /bin/true safe`, "")
	for task, want := range map[string]string{
		`hooks: {h: {command: [/run/work/safe]}}`:                              valid,
		`hooks: {h: {command: [/run/nobody/own], user: nobody}}`:               valid,
		`hooks: {h: {command: [/run/nobody/own]}}`:                             refused,
		`hooks: {h: {command: [own], env: {PATH: "/bin:/run/nobody"}}}`:        refused,
		`leaders: {l: {command: [./writable], dir: /run/work}}`:                refused,
		`templates: {t: {file: /run/lb, text: x, check: /run/nobody/own -t}}`:  refused,
		`templates: {t: {file: /run/lb, text: x, command: [/run/nobody/own]}}`: refused,
	} {
		sh.steps(`echo '`+task+`' >/etc/heartbeat/tasks/t.yaml; `+check, want)
	}
}
