// Command plot draws the charts of docs/measurements.md as SVG. It reads DIR/SERIES/X/result.json, which
// scripts/detector-plots.sh writes.
package main

import (
	"fmt"
	"html"
	"log"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/result"
)

type chart struct {
	title, xLabel string
	scale         func(x float64) float64
	value         func(oracle.RunResult) float64 // averaged over the runs
}

var charts = map[string]chart{
	"load": {"Payload bytes sent per idle node and second, UDP + TCP", "nodes", math.Log,
		func(r oracle.RunResult) float64 { return float64(r.Load.UDP.BytesOut + r.Load.TCP.BytesOut) }},
	"pauses": {"Runs with a false positive, percent", "length of the pause, seconds", func(x float64) float64 { return x },
		func(r oracle.RunResult) float64 { return 100 * float64(min(r.Verdicts.False(), 1)) }},
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 || charts[os.Args[1]].value == nil {
		log.Fatal("usage: plot load|pauses DIR > chart.svg")
	}
	c := charts[os.Args[1]]
	files, _ := filepath.Glob(filepath.Join(os.Args[2], "*", "*", "result.json"))
	if len(files) < 2 {
		log.Fatalf("%s has too few results; run scripts/detector-plots.sh", os.Args[2])
	}
	series := map[string]map[float64]float64{}
	for _, file := range files {
		x, y, err := c.read(file)
		if err != nil {
			log.Fatalf("%s: %v", file, err)
		}
		name := filepath.Base(filepath.Dir(filepath.Dir(file)))
		if series[name] == nil {
			series[name] = map[float64]float64{}
		}
		series[name][x] = y
	}
	c.draw(series)
}

func (c chart) read(file string) (x, y float64, err error) {
	f, err := os.Open(file)
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	r, err := result.Read(f)
	if err != nil {
		return 0, 0, err
	}
	if r.Partial || r.Summary.BrokenOff > 0 {
		return 0, 0, fmt.Errorf("incomplete; repeat %s", r.Command)
	}
	for _, run := range r.Runs {
		y += c.value(run)
	}
	x, err = strconv.ParseFloat(filepath.Base(filepath.Dir(file)), 64)
	return x, y / float64(len(r.Runs)), err
}

func (c chart) draw(series map[string]map[float64]float64) {
	const left, right, top, bottom = 50.0, 520.0, 45.0, 275.0
	var xs []float64
	yMax := 100.0
	for _, points := range series {
		for x, y := range points {
			xs, yMax = append(xs, x), max(yMax, 100*math.Ceil(y/100))
		}
	}
	slices.Sort(xs)
	from, to := c.scale(xs[0]), c.scale(xs[len(xs)-1])
	px := func(x float64) float64 { return left + (right-left)*(c.scale(x)-from)/(to-from) }
	py := func(y float64) float64 { return bottom - (bottom-top)*y/yMax }
	text := func(x, y float64, anchor, color string, what any) {
		fmt.Printf("<text x='%.0f' y='%.0f' text-anchor='%s' fill='%s'>%s</text>\n", x, y, anchor, color,
			html.EscapeString(fmt.Sprint(what)))
	}
	fmt.Println("<svg xmlns='http://www.w3.org/2000/svg' width='740' height='325' font-family='sans-serif' font-size='13'>")
	fmt.Println("<rect width='100%' height='100%' fill='white'/>")
	text(left, 22, "start", "black", c.title)
	text((left+right)/2, bottom+40, "middle", "black", c.xLabel)
	for y := 0.0; y <= yMax; y += yMax / 4 {
		fmt.Printf("<path d='M%v %.1fH%v' stroke='#ddd'/>\n", left, py(y), right)
		text(left-8, py(y)+4, "end", "black", y)
	}
	for _, x := range slices.Compact(xs) {
		text(px(x), bottom+20, "middle", "black", x)
	}
	for i, name := range slices.Sorted(maps.Keys(series)) {
		color, line := []string{"#0072b2", "#009e73", "#d55e00", "#cc79a7"}[i*4/len(series)], ""
		for _, x := range slices.Sorted(maps.Keys(series[name])) {
			y := series[name][x]
			line += fmt.Sprintf("%.1f,%.1f ", px(x), py(y))
			fmt.Printf("<circle cx='%.1f' cy='%.1f' r='3' fill='%s'><title>%v: %.0f</title></circle>\n", px(x), py(y), color, x, y)
		}
		fmt.Printf("<polyline points='%s' fill='none' stroke='%s' stroke-width='2'/>\n", line, color)
		text(right+20, top+20*float64(i+1), "start", color, name)
	}
	fmt.Println("</svg>")
}
