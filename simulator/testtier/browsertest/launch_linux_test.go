//go:build system

package browsertest

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"heartbeat/simulator/testtier"
)

// The test repeats itself in a network namespace, in which every request of the page adds an address.
func TestRequestsSurviveNewAddresses(t *testing.T) {
	testtier.System(t)
	testtier.Need(t, os.Getuid() == 0, "root")
	ip := testtier.NeedProgram(t, "ip")
	Need(t, "its requests")
	const inside = "BROWSERTEST_INSIDE"
	if os.Getenv(inside) == "" {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env, again.SysProcAttr = append(os.Environ(), inside+"=1"), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	configure := func(args ...string) {
		if out, err := exec.Command(ip, args...).CombinedOutput(); err != nil {
			t.Errorf("ip %v: %v\n%s", args, err, out)
		}
	}
	configure("link", "set", "lo", "up")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		if address := r.FormValue("add"); address != "" {
			configure("address", "add", address, "dev", "lo")
		}
	}))
	defer server.Close()
	page := Open(t, Start(t, "its requests"), server.URL, func(string) bool { return true })
	// The browser opens six connections to a server, so most requests wait for one when an address appears.
	const requests = `Promise.allSettled(Array.from({length: 100}, (_, i) => fetch("/?add=10.0.0." + i)))
		.then(all => all.filter(r => r.status === "rejected").length)`
	failed, err := chromedp.Run(page.Ctx, chromedp.Evaluate[int](requests, chromedp.EvalAwaitPromise))
	if err != nil || failed > 0 {
		t.Errorf("%d of 100 requests failed: %v", failed, err)
	}
}
