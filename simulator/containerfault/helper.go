package containerfault

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/simulator/kernelfault"
)

// order is one line of a helper's input. The helper acknowledges it with a line that lists its addresses.
type order struct {
	Step    string
	ID      string
	Request Request
	Peers   []netip.Addr
}

const (
	stepPrepare = "prepare"
	// stepPrepareTimed is stepPrepare under a name that a helper refuses if it would ignore Flap and Tied.
	stepPrepareTimed = "prepare-timed"
	stepApply        = "apply"
	stepSweep        = "sweep"
)

func (r Request) prepareStep() string {
	if r.Tied || r.Flap.On > 0 {
		return stepPrepareTimed
	}
	return stepPrepare
}

// unusedAddresses are reserved for documentation, so a fault for them tests the kernel and affects no packet.
var unusedAddresses = []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8:ffff::1")}

// RunHelper is the main function of a helper container. It returns when its faults have ended, or when its input ends
// before it was given any.
func RunHelper(ctx context.Context, in io.Reader, out io.Writer) (err error) {
	table, err := kernelfault.Open(kernelfault.Config{Log: zerolog.Nop()})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, table.Close()) }()
	for input := json.NewDecoder(in); ; {
		var o order
		read := make(chan error, 1)
		go func() { read <- input.Decode(&o) }()
		select {
		case <-ctx.Done():
			return nil
		case err := <-read:
			if err != nil {
				return fmt.Errorf("no order from `heartbeat fault partition`: %w", err)
			}
		}
		began := time.Now()
		addresses, err := localAddresses()
		if err == nil {
			err = o.run(ctx, table, addresses)
		}
		if err == nil {
			err = json.NewEncoder(out).Encode(addresses)
		}
		if err != nil {
			return err
		}
		if o.Step == stepApply {
			return o.keep(ctx, table, began, in)
		}
	}
}

func (o order) run(ctx context.Context, table *kernelfault.Table, own []netip.Addr) error {
	switch o.Step {
	case stepPrepare, stepPrepareTimed:
		peers := unusedAddresses
		if !slices.ContainsFunc(own, netip.Addr.Is6) {
			peers = peers[:1]
		}
		return table.Change(o.Request.faults("test", peers), nil)
	case stepApply:
		return table.Change(o.period(0), []string{"test", "test-v6"})
	case stepSweep:
		return removeAbandoned(ctx, o.ID)
	}
	return fmt.Errorf("unknown step %q: use an image of the same heartbeat version", o.Step)
}

// period returns the faults of the period that begins that long after the first. The kernel ends each period.
func (o order) period(after time.Duration) []kernelfault.Fault {
	r := o.Request
	r.TTL = min(r.TTL-after, cmp.Or(r.Flap.On, r.TTL))
	return r.faults(o.ID, o.Peers)
}

// keep starts the further periods of a flapping fault. It returns when the time is up, another process has removed the
// faults, the target has lost its networks, or the input of a tied partition ends.
func (o order) keep(ctx context.Context, table *kernelfault.Table, began time.Time, in io.Reader) error {
	r := o.Request
	ctx, cancel := context.WithTimeout(ctx, r.TTL)
	defer cancel()
	if r.Tied {
		go func() {
			_, _ = io.Copy(io.Discard, in) // an error ends it as well
			cancel()
		}()
	}
	cycle := cmp.Or(r.Flap.On+r.Flap.Off, r.TTL)
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for next := cycle; ; {
		var due <-chan time.Time
		if next < r.TTL {
			due = time.After(time.Until(began.Add(next)))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-due:
			if err := table.Change(o.period(next), nil); err != nil {
				return err
			}
			next += cycle
		case <-poll.C:
			if addresses, err := localAddresses(); err != nil || len(addresses) == 0 {
				return err
			}
			if len(table.Active()) > 0 {
				continue
			}
			if err := table.Change(nil, nil); err != nil {
				return err
			}
		}
	}
}

// removeAbandoned removes a partition's faults as soon as the lease of their dead owner has expired.
func removeAbandoned(ctx context.Context, id string) error {
	ours := func(t kernelfault.Owned) bool {
		return slices.ContainsFunc(t.Faults, func(f kernelfault.Active) bool { return strings.HasPrefix(f.ID, id) })
	}
	for {
		tables, err := kernelfault.List(0)
		i := slices.IndexFunc(tables, ours)
		if err != nil || i < 0 {
			return err
		}
		if !tables[i].Alive {
			table, err := kernelfault.Open(kernelfault.Config{Log: zerolog.Nop()}) // removes dead owners' tables
			if err != nil {
				return err
			}
			return table.Close()
		}
		if !tick(ctx) {
			return context.Cause(ctx)
		}
	}
}

const pollInterval = 500 * time.Millisecond

// tick waits until the next poll, and reports false if ctx ends first.
func tick(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pollInterval):
		return true
	}
}

// localAddresses includes those that Docker does not know: link-local addresses and virtual IPs.
func localAddresses() (list []netip.Addr, err error) {
	all, err := net.InterfaceAddrs()
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && !prefix.Addr().IsLoopback() {
			list = append(list, prefix.Addr())
		}
	}
	return list, err
}
