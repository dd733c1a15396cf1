//go:build linux

// Crowd measures one real agent among thousands of puppets, in a network namespace of its own. The agent joins, and a
// third of the puppets loses power. A second run gives the agent a tenth of a core for that. It exits with 1 if the
// agent misses a target.
//
// The puppets answer each page of the roll with all marks, so this measures the agent's cost and not the gossip.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"heartbeat/scripts/internal/rig"
)

var (
	program = flag.String("heartbeat", "bin/heartbeat", "the heartbeat `binary`")
	members = flag.Int("members", 10000, "the size of the cluster, from 30 to 16000")
)

// shareVariable is set in the sandbox, to "full" or "tenth".
const shareVariable = "CROWD_SHARE"

func main() {
	flag.Parse()
	if flag.NArg() > 0 || *members < 30 || *members > 16000 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "crowd:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	if share := os.Getenv(shareVariable); share != "" {
		return measure(ctx, share == "tenth")
	}
	for _, share := range []string{"full", "tenth"} {
		code, err := rig.RunSandbox(ctx, shareVariable+"="+share, os.Args[1:]...)
		if err != nil || code != 0 {
			return errors.Join(err, fmt.Errorf("the run with a %s core has failed", share))
		}
	}
	return nil
}

func command(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}

func measure(ctx context.Context, starved bool) error {
	if err := rig.EnterSandbox(); err != nil {
		return err
	}
	if err := command("ip", "link", "set", "lo", "up"); err != nil {
		return err
	}
	crowd, err := startPuppets(*members)
	if err != nil {
		return err
	}
	agent := exec.CommandContext(ctx, *program, "agent", "--name", name(1), "--bind", agentAddr.Addr().String(),
		"--api", api, "--data-dir", rig.Scratch+"/data", "--join", fmt.Sprintf("%v:%d", address(2), puppetPort))
	if err := agent.Start(); err != nil { // it ends with the sandbox
		return err
	}
	go func() {
		for rig.Sleep(ctx, time.Second) == nil {
			crowd.ping()
		}
	}()
	if _, err := await(ctx, counts{Alive: *members}); err != nil {
		return err
	}
	if err := checkIdle(ctx, crowd); err != nil {
		return err
	}
	if starved {
		go throttle(ctx, agent.Process)
	}
	return loseThird(ctx, crowd, agent.Process, starved)
}

func checkIdle(ctx context.Context, crowd *puppets) error {
	_ = rig.Sleep(ctx, 15*time.Second) // the next one reports the error
	crowd.received.Store(0)
	if err := rig.Sleep(ctx, 5*time.Second); err != nil {
		return err
	}
	return report("bytes per second, 15 to 20 s after joining", float64(crowd.received.Load())/5, 2000)
}

func loseThird(ctx context.Context, crowd *puppets, agent *os.Process, starved bool) error {
	began, used := time.Now(), cpuTime(agent)
	err := command("nft", "add table crowd; add chain crowd in { type filter hook input priority 0; }; "+
		"add rule crowd in ip daddr "+lostNetwork+" drop")
	if err != nil {
		return err
	}
	time.AfterFunc(time.Second, crowd.accuse) // as long as a probe takes
	slowest, err := await(ctx, counts{Alive: *members - *members/3, Failed: *members / 3})
	if err != nil {
		return err
	}
	if starved {
		fmt.Printf("with a tenth of a core, a third is failed after %.1f s\n", time.Since(began).Seconds())
		return report("seconds for the slowest API response", slowest.Seconds(), 2)
	}
	return errors.Join(report("seconds until a third is failed", time.Since(began).Seconds(), 15),
		report("CPU seconds for that", (cpuTime(agent)-used).Seconds(), 2))
}

func report(what string, value, most float64) error {
	fmt.Printf("%s: %.1f (at most %v)\n", what, value, most)
	if value > most {
		return fmt.Errorf("missed the target for %s", what)
	}
	return nil
}

const api = "127.0.0.1:7980"

type counts struct{ Alive, Failed int }

// await polls the agent until it lists those members, and returns the longest time that a response took.
func await(ctx context.Context, want counts) (slowest time.Duration, err error) {
	client := http.Client{Timeout: time.Minute}
	err = rig.Await(ctx, 2*time.Minute, func() error {
		began := time.Now()
		response, err := client.Get("http://" + api + "/v1/info")
		slowest = max(slowest, time.Since(began))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		var info struct{ Members counts }
		if err := json.NewDecoder(response.Body).Decode(&info); err != nil || info.Members == want {
			return err
		}
		_ = rig.Sleep(ctx, time.Second/4) // the requests cost CPU time too
		return fmt.Errorf("the agent lists %+v, want %+v", info.Members, want)
	})
	return slowest, err
}

func cpuTime(p *os.Process) (total time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", p.Pid))
	for _, path := range threads {
		var nanos int64
		text, _ := os.ReadFile(path) // a thread may have ended
		_, _ = fmt.Sscan(string(text), &nanos)
		total += time.Duration(nanos)
	}
	return total
}

// throttle stops the process whenever it has had more than a tenth of a core, as a container's limit does.
func throttle(ctx context.Context, p *os.Process) {
	const step, period = 5 * time.Millisecond, 100 * time.Millisecond
	var credit time.Duration
	for at, used := time.Now(), cpuTime(p); rig.Sleep(ctx, step) == nil; {
		now, total := time.Now(), cpuTime(p)
		credit, at, used = min(credit+now.Sub(at)/10, period/10)-(total-used), now, total
		sig := syscall.SIGCONT
		if credit < 0 {
			sig = syscall.SIGSTOP
		}
		_ = p.Signal(sig) // await reports an agent that has exited
	}
}
