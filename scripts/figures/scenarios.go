package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

func idleLoad(p programs) ([]figure, error) {
	plain, err := p.loadCurve("load", "--set", "encryption=false")
	if err != nil {
		return nil, err
	}
	encrypted, err := p.loadCurve("load-encrypted")
	if err != nil {
		return nil, err
	}
	all := header(0, "Nodes", "Packets per second", "Bytes per second, with headers", "The same with a key",
		"Packets of all-to-all heartbeats")
	for i, point := range plain.Points {
		withKey := encrypted.Points[i]
		all += fmt.Sprintf("| %d | %.2f | %.0f | %.0f | %.1f |\n", point.Nodes, point.UDP.PacketsOut+point.TCP.PacketsOut,
			wireBytes(point.UDP, point.TCP), wireBytes(withKey.UDP, withKey.TCP), point.AllToAll)
	}
	return []figure{{measurements, "load", all}}, nil
}

// loadCurve measures idle clusters, and leaves the results in the directory with that name.
func (p programs) loadCurve(name string, flags ...string) (*result.LoadCurve, error) {
	dir := filepath.Join(p.out, name)
	args := []string{"simulate", "load", "--nodes", "10,30,100,1000", "--faults", "none", "--out", dir}
	if _, err := p.output("heartbeat", append(args, flags...)...); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(filepath.Join(dir, "load.json"))
	if err != nil {
		return nil, err
	}
	var curve result.LoadCurve
	if err := json.Unmarshal(data, &curve); err != nil {
		return nil, err
	}
	if curve.Partial {
		return nil, errors.New("simulate load was interrupted: run this part again")
	}
	return &curve, nil
}

// wireBytes is the number of bytes that a node sends per second, with headers.
func wireBytes(udp, tcp oracle.Rates) oracle.Number {
	return udp.BytesOut + udp.PacketsOut*fabric.UDPOverhead + tcp.BytesOut + tcp.PacketsOut*fabric.TCPOverhead
}

func lostThird(p programs) ([]figure, error) {
	text := header(0, "Nodes", "Runs", "A dead third is failed in all views", "Its kilobytes, median",
		"Both sides know a split", "It has healed", "False positives")
	const largestSplit = 1000 // among 2,000 nodes, the dead third alone takes minutes and 6 GB
	for _, size := range []struct{ nodes, runs int }{{100, 5}, {300, 3}, {1000, 1}, {2000, 1}} {
		seeds := fmt.Sprint("1-", size.runs)
		nodes := fmt.Sprint("nodes=", size.nodes)
		dies, err := p.scenario("third-dies", seeds, nodes)
		if err != nil {
			return nil, err
		}
		known, healed, wrong := "not run", "not run", falsePositives(dies)
		if size.nodes <= largestSplit {
			splits, err := p.scenario("third-splits", seeds, nodes)
			if err != nil {
				return nil, err
			}
			known, healed = slowest(splits, "full_partition_detection"), slowest(splits, "settled")
			wrong += falsePositives(splits)
		}
		text += fmt.Sprintf("| %d | %d | %s | %.0f | %s | %s | %d |\n", size.nodes, size.runs,
			slowest(dies, "settled"), medianKilobytes(dies), known, healed, wrong)
	}
	return []figure{{measurements, "third", text}}, nil
}

func slowest(r *result.Result, name string) string {
	i := slices.IndexFunc(r.Summary.Times, func(t oracle.TimeSummary) bool { return t.Name == name })
	longest := r.Summary.Times[i].Max
	if longest.Never() {
		return "not within the run"
	}
	return fmt.Sprintf("%.1f s", longest)
}

func medianKilobytes(r *result.Result) oracle.Number {
	var all []oracle.Number
	for _, run := range r.Runs {
		all = append(all, wireBytes(run.Load.UDP, run.Load.TCP)*run.End/1000)
	}
	slices.Sort(all)
	return all[len(all)/2]
}

func falsePositives(r *result.Result) (n int) {
	for _, run := range r.Runs {
		n += run.Verdicts.False()
	}
	return n
}

func capacity(p programs) ([]figure, error) {
	text := header(1, "Limit", "heartbeat: runs that recover", "Verdicts on running nodes", "Needless withdrawals",
		"memberlist: runs that recover", "Verdicts on running nodes", "Needless withdrawals")
	for _, limit := range []string{"cpu=0.5%", "cpu=0.4%", "cpu=0.32%", "uplink=400kbit"} {
		cells := []string{"`" + limit + "`"}
		for _, settings := range [][]string{{limit}, {limit, "detector=upstream"}} {
			r, err := p.scenario("capacity", "71-100", settings...)
			if err != nil {
				return nil, err
			}
			var recovered, verdicts, withdrawals int
			for _, run := range r.Runs {
				if run.Load.FinalPackets <= 2*run.Load.IdlePackets {
					recovered++
				}
				verdicts += run.Verdicts.Sum() // no node stops
				withdrawals += run.Withdrawals.Needless
			}
			cells = append(cells, fmt.Sprintf("%d of %d", recovered, len(r.Runs)), fmt.Sprint(verdicts), fmt.Sprint(withdrawals))
		}
		text += row(cells...)
	}
	return []figure{{measurements, "capacity", text}}, nil
}
