//go:build !linux

package browsertest

import "github.com/chromedp/chromedp"

func launch(browser string) []chromedp.ExecAllocatorOption {
	return []chromedp.ExecAllocatorOption{chromedp.ExecPath(browser)}
}
