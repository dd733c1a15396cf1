// Package browsertest drives a real browser for tests of HTML pages.
package browsertest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"heartbeat/simulator/testtier"
)

// Start starts a browser, in which each page has a tab of its own; it ends with the test. Without a browser the test is skipped, and fails in
// continuous integration, which must have one. pages are what nobody has looked at then.
func Start(t testing.TB, pages string) context.Context {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox,
		chromedp.DisableGPU, chromedp.UserDataDir(t.TempDir()), chromedp.WindowSize(1240, 900))
	options = append(options, launch(Need(t, pages))...)
	ctx, cancel := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start the browser: %v", err)
	}
	return ctx
}

// Need returns the path of the browser, or skips the test as Start does. The headless shell takes half the CPU time.
func Need(t testing.TB, pages string) string {
	t.Helper()
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return testtier.NeedProgram(t, path)
		}
	}
	testtier.Need(t, false, "Chromium (Debian: chromium-headless-shell), to check "+pages)
	return ""
}

// Page is a tab of a browser. Whatever the page complains about, or asks others for, is kept for Quiet. Its methods end the test when
// the browser refuses, so they are for the test's own goroutine.
type Page struct {
	Ctx context.Context // for chromedp; it ends after five minutes
	t   testing.TB

	mu         sync.Mutex
	complaints []string // guarded by mu
}

// Open opens a page in a tab of its own. It may ask for those URLs alone that own allows.
func Open(t testing.TB, browser context.Context, url string, own func(url string) bool) *Page {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 5*time.Minute)
	t.Cleanup(cancel)
	p := &Page{t: t, Ctx: ctx}
	if err := chromedp.Listen(ctx, func(event any) { p.hear(event, own) }); err != nil {
		t.Fatal(err)
	}
	Command(p, network.Enable, network.EnableParams{})
	Command(p, runtime.Enable, cdp.Empty{})
	Command(p, cdplog.Enable, cdp.Empty{})
	p.Do(chromedp.Navigate(url))
	return p
}

func (p *Page) hear(event any, own func(string) bool) {
	var complaint string
	switch e := event.(type) {
	case *runtime.EventConsoleAPICalled:
		complaint = fmt.Sprintf("console.%s", e.Type)
	case *runtime.EventExceptionThrown:
		complaint = (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error()
	case *cdplog.EventEntryAdded:
		complaint = "log: " + e.Entry.Text
	case *cdppage.EventJavascriptDialogOpening:
		complaint = "a dialog: " + e.Message
	case *network.EventRequestWillBeSent:
		if !own(e.Request.URL) {
			complaint = "a request for " + e.Request.URL
		}
	}
	if complaint != "" {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.complaints = append(p.complaints, complaint)
	}
}

// Quiet fails when the page has complained.
func (p *Page) Quiet() {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.complaints {
		p.t.Errorf("the browser complains: %s", c)
	}
}

// Do does what a user would.
func (p *Page) Do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.Ctx, actions...); err != nil {
		p.t.Fatal(err)
	}
}

// Run runs a statement of the page.
func (p *Page) Run(statement string) {
	p.t.Helper()
	p.Do(chromedp.Evaluate[chromedp.Void](statement))
}

// Command runs a command of the browser's protocol.
func Command[P, R any](p *Page, c cdp.Command[P, R], parameters P) {
	p.t.Helper()
	if _, err := chromedp.Call(p.Ctx, c, parameters); err != nil {
		p.t.Fatal(err)
	}
}

// Read evaluates an expression of the page, which may be on its way to another.
func Read[T any](p *Page, expression string) (T, error) {
	v, err := chromedp.Run(p.Ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		err = fmt.Errorf("%s: %w", expression, err)
	}
	return v, err
}

// Eval evaluates an expression of a page that stays.
func Eval[T any](p *Page, expression string) T {
	p.t.Helper()
	v, err := Read[T](p, expression)
	if err != nil {
		p.t.Fatal(err)
	}
	return v
}

// Shoot makes a picture of the whole page and keeps it in the folder HEARTBEAT_SCREENSHOTS, for people to look at.
func (p *Page) Shoot(name string) {
	p.t.Helper()
	picture, err := chromedp.Run(p.Ctx, chromedp.FullScreenshot(100))
	if err != nil {
		p.t.Fatal(err)
	}
	if !bytes.HasPrefix(picture, []byte("\x89PNG")) || len(picture) < 10_000 {
		p.t.Errorf("the picture %s has %d bytes", name, len(picture))
	}
	if dir := os.Getenv("HEARTBEAT_SCREENSHOTS"); dir != "" {
		if err := os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o644); err != nil {
			p.t.Fatal(err)
		}
	}
}
