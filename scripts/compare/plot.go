package main

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// panel is one chart with a line for each arm.
type panel struct {
	title, xLabel string
	logX          bool
	xs            []float64   // ascending
	ys            [][]float64 // by x and arm; infinite values are not drawn
}

func (p *panel) add(x float64, y func(arm string) float64) {
	var ys []float64
	for _, arm := range arms {
		ys = append(ys, y(arm))
	}
	p.xs, p.ys = append(p.xs, x), append(p.ys, ys)
}

const panelWidth, top, bottom = 330.0, 85.0, 265.0

// styles differ in their dashes as well, so that lines on top of each other stay visible.
var styles = []struct{ color, dashes string }{{"#0072b2", "none"}, {"#d55e00", "7 4"}, {"#009e73", "2 4"}}

type canvas struct{ strings.Builder }

func (c *canvas) text(x, y float64, anchor, text string) {
	fmt.Fprintf(c, "<text x='%.0f' y='%.0f' text-anchor='%s'>%s</text>\n", x, y, anchor, html.EscapeString(text))
}

func (c *canvas) line(arm int, points string) {
	fmt.Fprintf(c, "<polyline points='%s' fill='none' stroke='%s' stroke-width='2' stroke-dasharray='%s'/>\n",
		points, styles[arm].color, styles[arm].dashes)
}

// draw returns the panels side by side as SVG.
func draw(title string, panels ...panel) string {
	var c canvas
	fmt.Fprintf(&c, "<svg xmlns='http://www.w3.org/2000/svg' width='%.0f' height='315' font-family='sans-serif' font-size='13'>\n",
		panelWidth*float64(max(2, len(panels))))
	c.WriteString("<rect width='100%' height='100%' fill='white'/>\n<g font-weight='bold'>")
	c.text(15, 22, "start", title)
	c.WriteString("</g>\n")
	for i, arm := range arms {
		x := 15 + 130*float64(i)
		c.line(i, fmt.Sprintf("%v,41 %v,41", x, x+28))
		c.text(x+34, 45, "start", arm)
	}
	for i, p := range panels {
		if len(p.xs) > 0 {
			p.draw(&c, panelWidth*float64(i)+55, panelWidth*float64(i+1)-20)
		}
	}
	return c.String() + "</svg>\n"
}

func (p panel) draw(c *canvas, left, right float64) {
	scale := func(x float64) float64 { return x }
	if p.logX {
		scale = math.Log
	}
	from, to := scale(p.xs[0]), scale(p.xs[len(p.xs)-1])
	px := func(x float64) float64 { return left + (right-left)*(scale(x)-from)/max(to-from, 1e-9) }
	step, steps := p.grid()
	py := func(y float64) float64 { return bottom - (bottom-top)*y/(step*steps) }
	c.text(left, top-14, "start", p.title)
	c.text((left+right)/2, bottom+40, "middle", p.xLabel)
	for i := 0.0; i <= steps; i++ {
		fmt.Fprintf(c, "<path d='M%v %.1fH%v' stroke='#ddd'/>\n", left, py(i*step), right)
		c.text(left-8, py(i*step)+4, "end", fmt.Sprintf("%.6g", i*step))
	}
	for _, x := range p.xs {
		if x == math.Trunc(x) {
			c.text(px(x), bottom+20, "middle", fmt.Sprint(x))
		}
	}
	for arm := range arms {
		points := ""
		for i, x := range p.xs {
			if y := p.ys[i][arm]; !math.IsInf(y, 0) {
				points += fmt.Sprintf("%.1f,%.1f ", px(x), py(y))
				fmt.Fprintf(c, "<circle cx='%.1f' cy='%.1f' r='%d' fill='%s'><title>%v: %.4g</title></circle>\n",
					px(x), py(y), 4-arm, styles[arm].color, x, y)
			}
		}
		c.line(arm, points)
	}
}

// grid returns a round step, and how many of them, at most five, cover all values.
func (p panel) grid() (step, steps float64) {
	most := 1.0
	for _, ys := range p.ys {
		for _, y := range ys {
			if !math.IsInf(y, 0) {
				most = max(most, y)
			}
		}
	}
	unit := math.Pow(10, math.Floor(math.Log10(most/5)))
	for _, factor := range []float64{1, 2, 5, 10} {
		if step = unit * factor; most <= 5*step {
			break
		}
	}
	return step, math.Ceil(most / step)
}
