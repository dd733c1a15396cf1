package usertext

import "github.com/xrash/smetrics"

// Nearest returns the candidate closest to typed, or "" if none is close.
func Nearest(typed string, candidates []string) string {
	best, bestDist := "", len(typed)/3+2
	for _, c := range candidates {
		if max(len(typed)-len(c), len(c)-len(typed)) >= bestDist { // the distance is at least that, and costs the product
			continue
		}
		if d := smetrics.WagnerFischer(typed, c, 1, 1, 1); d < bestDist {
			best, bestDist = c, d
		}
	}
	return best
}
