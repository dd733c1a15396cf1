//go:build unix

package e2e

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/hashicorp/memberlist"

	"heartbeat/simulator/testtier"
)

// plainSeedEnv makes the test binary a node of plain memberlist at the given address. All threads of a node must be in
// its network namespace, so it needs a process of its own.
const plainSeedEnv = "E2E_PLAIN_SEED"

var plainSeedKey = bytes.Repeat([]byte{1}, 32)

// runPlainSeed prints a line when the node listens, and runs it until the standard input ends.
func runPlainSeed(address string) {
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.BindAddr, cfg.SecretKey, cfg.LogOutput = "n1", address, plainSeedKey, io.Discard
	if _, err := memberlist.Create(cfg); err != nil {
		log.Fatal(err)
	}
	fmt.Println("listening")
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func (i island) startPlainSeed() {
	i.t.Helper()
	self, err := os.Executable()
	if err != nil {
		i.t.Fatal(err)
	}
	seed := exec.Command("nsenter", "--target", i.pid, "--net", self)
	seed.Env, seed.Stderr = append(os.Environ(), plainSeedEnv+"="+i.address), os.Stderr
	in, err := seed.StdinPipe()
	if err != nil {
		i.t.Fatal(err)
	}
	out, err := seed.StdoutPipe()
	if err != nil {
		i.t.Fatal(err)
	}
	if err := seed.Start(); err != nil {
		i.t.Fatal(err)
	}
	i.t.Cleanup(func() {
		_ = in.Close()
		_ = seed.Wait()
	})
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		i.t.Fatalf("the seed did not start: %v", err)
	}
}

// Plain memberlist answers no checkup, so the doctor has only its pings and its member list.
func TestDoctorWithAPlainMemberlistSeed(t *testing.T) {
	testtier.System(t)
	key := write(t, 0o600, fmt.Sprintf("[%q]", base64.StdEncoding.EncodeToString(plainSeedKey)))
	healthy := []string{
		"ok udp:", "ok advertise:", "ok name:",
		"unchecked tcp: plain memberlist", "unchecked clock: plain memberlist", "unchecked mtu: plain memberlist",
	}
	for name, c := range map[string]struct {
		fault  func(seed, host island)
		env    []string
		alone  bool // the seed's cluster has no agent
		joined bool
		want   []string
	}{
		"healthy": {want: healthy},
		"joined":  {joined: true, want: healthy},
		"alone":   {alone: true, want: []string{"problem seeds: lists no heartbeat agent"}},
		"incoming UDP": {fault: func(_, h island) { h.filter("udp dport 7946 drop") },
			want: []string{"problem udp: UDP from n1"}},
		"wrong address": {env: []string{"NETWORK_ADVERTISE=10.9.0.77"}, want: []string{"problem advertise:"}},
		"wrong cluster": {env: []string{"CLUSTER_NAME=x"}, want: []string{"problem seeds: set cluster.name"}},
		"wrong key":     {env: []string{"ENCRYPTION_KEYRING=" + keyring(t)}, want: []string{"problem key: do not match"}},
		"same name":     {env: []string{"NODE_NAME=n1"}, want: []string{"problem name:"}},
		"MTU": {fault: func(s, _ island) { s.do("ip", "link", "set", "sea", "mtu", "1200") },
			want: []string{"problem mtu:"}},
	} {
		t.Run(name, func(t *testing.T) {
			there, here := twoIslands(t)
			seed := there.address + ":7946"
			common := []string{"NETWORK_PORT=7946", "ENCRYPTION_KEYRING=" + key, "CLUSTER_SEEDS=" + seed}
			host := here.newAgent("n2", slices.Concat(common, c.env)...)
			member := there.newAgent("n3", slices.Concat(common, []string{"NETWORK_PORT=7947"})...)
			t.Parallel()
			there.startPlainSeed()
			if !c.alone {
				member.start()
				eventually(t, member.sees(2, 0, 0))
			}
			if c.joined {
				host.start()
				eventually(t, host.sees(3, 0, 0))
			}
			if c.fault != nil {
				c.fault(there, here)
			}
			t.Log("\n" + host.doctor(c.want...))
		})
	}
}
