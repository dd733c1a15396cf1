//go:build system

package report

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"heartbeat/simulator/testtier"
	"heartbeat/simulator/testtier/browsertest"
)

// start starts a browser.
func start(t *testing.T) context.Context {
	t.Helper()
	return browsertest.Start(t, "the HTML report")
}

// open opens one of the sample pages.
func open(t *testing.T, browser context.Context, name string) *browsertest.Page {
	t.Helper()
	path := filepath.Join(t.TempDir(), name+".html")
	if err := os.WriteFile(path, []byte(render(t, pages(t)[name])), 0o644); err != nil {
		t.Fatal(err)
	}
	self := "file://" + path
	b := browsertest.Open(t, browser, self, func(url string) bool { return url == self || url == "data:," })
	b.Do(chromedp.WaitReady(chromedp.CSS("footer")))
	return b
}

func TestPagesInABrowser(t *testing.T) {
	testtier.System(t)
	ctx := start(t)
	for name := range pages(t) {
		t.Run(name, func(t *testing.T) {
			b := open(t, ctx, name)
			b.Do(chromedp.EmulateViewport(1280, 900))
			const picture = "document.querySelector('.plot, figure, #arms table')?.getBoundingClientRect().bottom ?? 0"
			if bottom := browsertest.Eval[float64](b, picture); bottom > 900 && !strings.HasPrefix(name, "hostile") {
				t.Errorf("the first picture ends %v pixels down", bottom)
			}
			if name != "large" { // a table of 1000 rows says nothing new
				browsertest.Eval[int](b, "document.querySelectorAll('details').forEach((d) => { d.open = true; }), 1")
			}
			for _, mode := range []string{"light", "dark"} {
				browsertest.Command(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: mode}}})
				if got := browsertest.Eval[string](b, "heartbeatReport.theme()"); got != mode {
					t.Errorf("the system is %s, the page %s", mode, got)
				}
				b.Shoot(name + "-" + mode)
			}
			if wide := browsertest.Eval[float64](b, "document.documentElement.scrollWidth - innerWidth"); wide > 0 {
				t.Errorf("the page is %v pixels too wide", wide)
			}
			charts := browsertest.Eval[int](b, "document.querySelectorAll('figure[data-chart]').length")
			if names := browsertest.Eval[[]string](b, "heartbeatReport.charts()"); len(names) != charts {
				t.Errorf("%d charts of %d are drawn: %v", len(names), charts, names)
			}
			if bad := browsertest.Eval[int](b, "[...document.querySelectorAll('svg *')].filter((e) => [...e.attributes].some((a) => /NaN|undefined|Infinity/.test(a.value))).length"); bad > 0 {
				t.Errorf("%d drawn elements have no place", bad)
			}
			if strays := browsertest.Eval[int](b, "document.querySelectorAll('img, iframe, object, embed').length"); strays > 0 {
				t.Errorf("%d elements came out of texts", strays)
			}
			if covered := browsertest.Eval[[]string](b, coveredLabels); len(covered) > 0 {
				t.Errorf("labels run into a later occurrence of their fault: %q", covered)
			}
			b.Do(chromedp.EmulateViewport(390, 800))
			wide := browsertest.Eval[float64](b, "document.documentElement.scrollWidth - 390")
			// The page draws itself anew a moment after it was made narrow.
			for deadline := time.Now().Add(20 * time.Second); wide > 0 && time.Now().Before(deadline); {
				wide = browsertest.Eval[float64](b, "document.documentElement.scrollWidth - 390")
			}
			if wide > 0 {
				t.Errorf("on a telephone the page is %v pixels too wide", wide)
			}
			b.Quiet()
		})
	}
}

// coveredLabels lists the labels of faults that overlap any bar but the first of their lane.
const coveredLabels = `[...document.querySelectorAll("#heat-bands .lane")].filter((lane) => {
	const t = lane.querySelector("text").getBoundingClientRect();
	return [...lane.querySelectorAll(":scope > rect")].slice(1).map((r) => r.getBoundingClientRect())
		.some((r) => r.left < t.right && t.left < r.right && r.top < t.bottom && t.top < r.bottom);
}).map((lane) => lane.textContent)`

// shown is a cell as the page has it.
type shown struct {
	Node     string
	Bucket   int
	Held, Of int
	Drawn    bool // the pixel in its middle has its colour
}

// allCells reads every cell back, with whether the canvas shows it.
const allCells = `(() => {
	const canvas = document.getElementById("heat-grid"), ratio = canvas.width / canvas.clientWidth;
	const copy = document.createElement("canvas");
	copy.width = canvas.width;
	copy.height = canvas.height;
	const g = copy.getContext("2d", { willReadFrequently: true });
	g.drawImage(canvas, 0, 0);
	const pixels = g.getImageData(0, 0, copy.width, copy.height).data, colors = new Map();
	const parse = (color) => {
		if (!colors.has(color)) {
			g.fillStyle = color;
			g.fillRect(0, 0, 1, 1);
			colors.set(color, [...g.getImageData(0, 0, 1, 1).data]);
		}
		return colors.get(color);
	};
	const out = [];
	for (const node of heartbeatReport.rows()) for (let bucket = 0; heartbeatReport.cell(node, bucket); bucket++) {
		const c = heartbeatReport.cell(node, bucket);
		const at = 4 * (Math.floor((c.y + 1) * ratio) * canvas.width + Math.floor((c.x + c.width / 2) * ratio));
		out.push({ Node: node, Bucket: bucket, Held: c.held, Of: c.of, Drawn: [0, 1, 2].every((k) => pixels[at + k] === parse(c.color)[k]) });
	}
	return out;
})()`

func TestHeatmapHasTheRightCells(t *testing.T) {
	testtier.System(t)
	ctx := start(t)
	for _, name := range []string{"mass-crash", "frozen-minority"} {
		t.Run(name, func(t *testing.T) {
			r := sample(t, name)
			b := open(t, ctx, name)
			views := browsertest.Eval[[]string](b, "heartbeatReport.views()")
			if len(views) != len(r.Runs)+1 {
				t.Fatalf("the views are %v", views)
			}
			for i := range r.Runs {
				run := &r.Runs[i]
				if !browsertest.Eval[bool](b, fmt.Sprintf("heartbeatReport.show(%q)", fmt.Sprintf("seed %d", run.Seed))) {
					t.Fatalf("there is no view of seed %d", run.Seed)
				}
				cells := browsertest.Eval[[]shown](b, allCells)
				if len(cells) != run.Nodes*run.Heat.Buckets {
					t.Fatalf("%d cells, want %d times %d", len(cells), run.Nodes, run.Heat.Buckets)
				}
				for _, c := range cells {
					held, of := naive(run, c.Node, c.Bucket)
					if held == 0 {
						of = 0
					}
					if c.Held != held || c.Of != of || !c.Drawn {
						t.Fatalf("seed %d: %+v, want %d of %d, drawn", run.Seed, c, held, of)
					}
				}
				bands := browsertest.Eval[int](b, "document.querySelectorAll('#heat-bands .lane').length")
				if want := len(run.Bands); bands != want {
					t.Errorf("%d bands, want %d", bands, want)
				}
			}
			b.Quiet()
		})
	}
}

func TestPageCanBeUsed(t *testing.T) {
	testtier.System(t)
	b := open(t, start(t), "mass-crash")
	background := "getComputedStyle(document.body).backgroundColor"
	before := browsertest.Eval[string](b, background)
	b.Do(chromedp.Click(chromedp.CSS("#theme")))
	if after, name := browsertest.Eval[string](b, background), browsertest.Eval[string](b, "heartbeatReport.theme()"); after == before || name != "dark" {
		t.Errorf("the button changes %s to %s, theme %s", before, after, name)
	}
	b.Do(chromedp.Click(chromedp.CSS("#theme")))
	if after := browsertest.Eval[string](b, background); after != before {
		t.Errorf("the button does not change back: %s", after)
	}

	browsertest.Eval[bool](b, `(document.querySelector("#runs details").open = true, document.querySelector("a.seed[data-seed='2']").click(), true)`)
	if got := browsertest.Eval[string](b, "heartbeatReport.view()"); got != "seed 2" {
		t.Errorf("the link to seed 2 shows %s", got)
	}
	held, of := naive(&sample(t, "mass-crash").Runs[1], "n3", 60)
	want := fmt.Sprintf("n3, 60 s to 61 s\nlisted as failed by %d of %d others (100 %%)\nstopped during this time", held, of)
	text := ""
	// The page may still be scrolling after the click.
	for deadline := time.Now().Add(20 * time.Second); text != want && time.Now().Before(deadline); {
		at := browsertest.Eval[[]float64](b, `(() => {
			const grid = document.getElementById("heat-grid");
			grid.scrollIntoView({ block: "center", behavior: "instant" });
			const c = heartbeatReport.cell("n3", 60), r = grid.getBoundingClientRect();
			return [r.left + c.x + c.width / 2, r.top + c.y + c.height / 2];
		})()`)
		b.Do(chromedp.MouseEvent(chromedp.MouseMoved, at[0], at[1]))
		text = browsertest.Eval[string](b, "document.getElementById('tip').hidden ? '' : document.getElementById('tip').textContent")
	}
	if text != want {
		t.Errorf("the tooltip says %q, want %q", text, want)
	}

	b.Do(chromedp.Focus(chromedp.CSS("#heat-grid")), chromedp.KeyEvent(kb.ArrowRight), chromedp.KeyEvent(kb.ArrowRight))
	if text := browsertest.Eval[string](b, "document.getElementById('heat-live').textContent"); !strings.HasPrefix(text, "n1, 1 s to 2 s") {
		t.Errorf("the arrow keys lead to %q", text)
	}

	b.Do(chromedp.Click(chromedp.CSS("#detection summary")))
	line := "document.querySelector('figure[data-chart=detection] path[data-line]').getAttribute('d')"
	linear := browsertest.Eval[string](b, line)
	b.Do(chromedp.Click(chromedp.CSS("figure[data-chart=detection] button")))
	if logarithmic := browsertest.Eval[string](b, line); logarithmic == linear || linear == "" {
		t.Errorf("the scale's button changes nothing: %q", linear)
	}
	if rows := browsertest.Eval[[]string](b, "heartbeatReport.rows()"); !slices.Contains(rows, "n12") || rows[1] != "n2" {
		t.Errorf("the rows are %v", rows)
	}
	b.Quiet()
}

func TestLanesInABrowser(t *testing.T) {
	testtier.System(t)
	b := open(t, start(t), "hostile")
	got := browsertest.Eval[[]string](b, "[...document.querySelectorAll('[data-lane] title')].map((e) => e.textContent)")
	if len(got) != 3 || !strings.HasPrefix(got[1], "</script><img") || !strings.HasSuffix(got[1], ": suspect from 1 s") {
		t.Errorf("the lane has the states %q", got)
	}
	b.Quiet()
}
