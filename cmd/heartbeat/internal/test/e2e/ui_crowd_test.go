//go:build unix && system

package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"heartbeat/simulator/testtier"
	"heartbeat/simulator/testtier/browsertest"
)

// A change must not cost the page more for the many members that it is not about.
func TestPageOfAThousand(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	a := newAgent(t, "n1", "LOG_LEVEL=error", "ENCRYPTION_KEYRING=none")
	c := newCrowd(t, a, a.start().Advertise, 999)
	_, address := showPage(t, []*agent{a})
	b := openPage(t, address, address)
	shown := func() error {
		seen, err := browsertest.Read[[]int](b.Page, "[document.querySelectorAll('.cells button').length, happened.length]")
		if err == nil && (seen[0] != 1000 || seen[1] < 1000) {
			err = fmt.Errorf("the page shows %d members and has heard of %d events", seen[0], seen[1])
		}
		return err
	}
	eventually(t, shown)
	b.Do(chromedp.Reload())
	eventually(t, shown)
	// As in a page that has been open for long.
	b.Run("while (happened.length < 20000) happened.unshift(...structuredClone(happened.slice(0, 1000)))")
	b.Run("for (const x of members.values()) x.past = Array.from({length: 72}, (_, i) => [now() - 3600e3 + (i + Math.random()) * 50e3, i === 71 ? x.m.state : ['alive', 'suspect', 'failed'][i % 3]]); begun = now() - 3600e3; forgetOld(); draw()")
	if steps := browsertest.Eval[int](b.Page, "[...members.values()].reduce((n, x) => n + x.past.length, 0)"); steps < 16000 || steps > 20000 {
		t.Errorf("the page remembers %d states", steps)
	}
	b.Run("var moved = 0; new MutationObserver(l => { for (const m of l) moved += [...m.addedNodes].filter(n => n.tagName).length; }).observe($('groups'), {childList: true, subtree: true})")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	c.churn(ctx, 20)
	if moved := browsertest.Eval[int](b.Page, "moved"); moved > 0 {
		t.Errorf("%d squares or groups were moved, though no member came or went", moved)
	}
	eventually(t, func() error {
		changes, err := browsertest.Read[int](b.Page, "happened.filter(e => e.kind === 'updated').length")
		if err == nil && changes < 10 {
			err = fmt.Errorf("the page has heard of %d changes", changes)
		}
		return err
	})
	b.shoot("thousand")
	b.Quiet()
}

// Members with long names in every state, in a small cluster and a large one.
func TestPageOfFewAndMany(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it mostly waits
	for _, size := range []int{3, 300} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			a := newAgent(t, "frontend-eu-central-1a-0001", "LOG_LEVEL=error", "ENCRYPTION_KEYRING=none")
			c := newCrowd(t, a, a.start().Advertise, size-1)
			a.succeed("beat", "nightly-warehouse-export", "--every", "1h", "--fail", "--message", "the disk is full")
			_, address := showPage(t, []*agent{a})
			b := openPage(t, address, address)
			b.says("headline", "1 critical problem")
			for range size / 20 {
				c.change()
			}
			// The state lasts only until the verdict, so the page is told of it directly, with the widest age.
			b.Run(`Object.assign(members.get('member-0001').m,
				{state: 'suspect', unreachable: true, since: new Date(Date.now() - 88 * 60e3).toISOString()}); draw()`)
			eventually(t, func() error {
				text, _ := browsertest.Read[string](b.Page, "$('because').innerText + $('rows').innerText")
				return errors.Join(contains(text, "member-0001 is unreachable"), contains(text, "unreachable 8"))
			})
			if twice := browsertest.Eval[bool](b.Page, "$('now').checkVisibility()"); twice != (size > 36) {
				t.Errorf("the grid of members is visible: %v", twice)
			}
			looksRight(b, fmt.Sprint("members-", size))
			b.Quiet()
		})
	}
}
