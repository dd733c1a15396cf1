package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path"
	"strings"

	"heartbeat/simulator/oracle"
)

const (
	spreadImage = "docs/images/spread.svg"
	spreadTitle = "Share of the nodes that know the suspicion, in a cluster of 100"
)

// spread has the curve and story of one suspicion.
func spread(p programs) ([]figure, error) {
	r, err := p.simulate("host-freeze", "1", "nodes=100")
	if err != nil {
		return nil, err
	}
	s := r.Runs[0].Suspicion
	if s == nil {
		return nil, errors.New("nobody suspected the frozen host: choose another seed, here and in " + howItWorks)
	}
	text := fmt.Sprintf("![%s](%s)\n\n```text\n%s```", spreadTitle, "../images/"+path.Base(spreadImage), s)
	return []figure{{howItWorks, "spread", text}}, os.WriteFile(spreadImage, []byte(drawSpread(s.Shares[0].Points)), 0o666)
}

// drawSpread returns a staircase as SVG. Each point is a time in seconds and a share.
func drawSpread(points [][2]oracle.Number) string {
	const left, right, top, bottom = 60.0, 640.0, 40.0, 220.0
	elapsed := func(i int) float64 { return 1000 * float64(points[i][0]-points[0][0]) }
	last := max(1, elapsed(len(points)-1))
	tick := 50 * math.Ceil(last/500)
	end := tick * math.Ceil(last/tick)
	x := func(ms float64) float64 { return left + (right-left)*ms/end }
	y := func(share float64) float64 { return bottom - (bottom-top)*share }

	var b strings.Builder
	label := func(x, y float64, anchor, text string) {
		fmt.Fprintf(&b, "<text x='%.0f' y='%.0f' text-anchor='%s'>%s</text>\n", x, y, anchor, text)
	}
	b.WriteString("<svg xmlns='http://www.w3.org/2000/svg' width='660' height='270' font-family='sans-serif' font-size='13'>\n")
	b.WriteString("<rect width='100%' height='100%' fill='white'/>\n")
	label(left, top-18, "start", spreadTitle)
	label((left+right)/2, bottom+40, "middle", "milliseconds since the first node suspected the host")
	for share := 0.0; share <= 1; share += 0.25 {
		fmt.Fprintf(&b, "<path d='M%v %vH%v' stroke='#ddd'/>\n", left, y(share), right)
		label(left-8, y(share)+4, "end", fmt.Sprint(100*share, "%"))
	}
	for ms := 0.0; ms <= end; ms += tick {
		label(x(ms), bottom+20, "middle", fmt.Sprint(ms))
	}
	fmt.Fprintf(&b, "<path fill='none' stroke='#0072b2' stroke-width='2' d='M%v %v", left, bottom)
	for i, point := range points {
		fmt.Fprintf(&b, "H%.1fV%.1f", x(elapsed(i)), y(float64(point[1])))
	}
	fmt.Fprintf(&b, "H%v'/>\n</svg>\n", right)
	return b.String()
}
