//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// redisImage imports an image made of this host's Redis. env can select an engine.
func redisImage(t *testing.T, env ...string) string {
	image := fmt.Sprint("heartbeat-redis-", os.Getpid())
	builder := &project{t: t, root: t.TempDir(), env: env}
	builder.must(time.Minute, "sh", "-ec", `mkdir bin tmp; cp "$1" "$2" bin; cp "$3" bin/sh
		tar -ch . $(ldd bin/* | grep -o '[[:space:]]/[^ ]*' | sort -u) | docker import --change 'ENV PATH=/bin' - "$0"`,
		image, testtier.NeedProgram(t, "redis-server"), testtier.NeedProgram(t, "redis-cli"), testtier.NeedProgram(t, "busybox"))
	t.Cleanup(func() { builder.must(time.Minute, "docker", "rmi", image) })
	return image
}

// TestSentinelRecipe runs the recipe of docs/simulate/compose.md as printed, with an image made of this host's Redis.
func TestSentinelRecipe(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	need(t, exec.Command("docker", "info").Run() == nil, "a Docker engine that this user may use")
	page, err := os.ReadFile(filepath.Join(repository(t), "docs", "simulate/compose.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?ms)TestSentinelRecipe runs it -->\n```\\w+\n(.*?)^```$").FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 2 {
		t.Fatalf("the recipe has %d blocks", len(blocks))
	}
	image := redisImage(t)
	for name, setting := range map[string]string{"patient": "", "hasty": "500"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &project{t: t, name: image + "-" + name, root: t.TempDir()}
			p.env = []string{"COMPOSE_PROJECT_NAME=" + p.name, "REDIS_IMAGE=" + image, "DOWN_AFTER=" + setting,
				"PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH")}
			if err := os.WriteFile(filepath.Join(p.root, "docker-compose.yml"), []byte(blocks[0][1]), 0o644); err != nil {
				t.Fatal(err)
			}
			script, down := blocks[1][1], "docker compose down --timeout 0"
			if exec.Command("docker", "compose", "version").Run() != nil { // as the README says for Compose 1.29
				script, down = strings.ReplaceAll(script, "docker compose", "docker-compose"), "docker-compose down --timeout 0"
			}
			t.Cleanup(func() {
				if len(p.leftovers()) > 0 { // the script was killed
					p.must(time.Minute, strings.Fields(down)...)
				}
			})
			out, err := p.run(5*time.Minute, "sh", "-ec", script)
			failsOver := setting != ""
			if (err != nil) != failsOver || strings.Contains(out, "+try-failover") != failsOver {
				t.Errorf("want a failover: %v; got %v\n%s", failsOver, err, out)
			}
		})
	}
}
