//go:build unix && system

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"heartbeat/simulator/testtier/browsertest"
)

// browser is the live page in a real browser.
type browser struct {
	*browsertest.Page
	t *testing.T
}

// openPage opens first in a browser of its own. All that the page asks for must be
// where address is.
func openPage(t *testing.T, first, address string) *browser {
	t.Helper()
	origin, _, _ := strings.Cut(address, "#")
	own := func(url string) bool {
		return url == first || strings.HasPrefix(url, origin) || strings.HasPrefix(url, "data:")
	}
	return &browser{browsertest.Open(t, browsertest.Start(t, "the page of heartbeat ui"), first, own), t}
}

// says polls until the element with this id has that text.
func (b *browser) says(id, want string) {
	b.t.Helper()
	eventually(b.t, func() error {
		text, err := browsertest.Read[string](b.Page, "document.getElementById('"+id+"').innerText")
		if err == nil && text != want {
			err = fmt.Errorf("%s is %q, want %q", id, text, want)
		}
		return err
	})
}

// click clicks the topmost element at the center of the selected one. It aims and clicks in one task of the page,
// because a live page can move between the requests of chromedp.Click: each new problem pushes the members down.
func (b *browser) click(selector string) {
	b.t.Helper()
	b.Run(fmt.Sprintf(`{
		const target = document.querySelector(%q);
		target.scrollIntoView({block: 'center'});
		const box = target.getBoundingClientRect();
		document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2).click();
	}`, selector))
}

// shoot makes a picture if somebody wants to look at it: there are many, and each takes a while.
func (b *browser) shoot(name string) {
	b.t.Helper()
	if os.Getenv("HEARTBEAT_SCREENSHOTS") != "" {
		b.Shoot(name)
	}
}
