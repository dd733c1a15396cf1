package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"
	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/scenario"
)

func (a *app) faultApplyCommand() *cli.Command {
	return &cli.Command{
		Name: "apply", Usage: "inject a fault, wait, and remove it when its time is up",
		Description: "Effects can be combined. Ctrl-C and SIGTERM remove the fault early, with exit code\n" +
			"0. If this process is killed, the kernel removes the fault when its time is up. To\n" +
			"cut a link in both directions, run the command on both hosts.",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringSliceFlag{Name: "from", Usage: "affect packets from this `ADDRESS` (repeatable or comma-separated)"},
		}, effectFlags(), namespaceFlags()),
		Action: func(ctx context.Context, c *cli.Command) error {
			faults, err := readFaults(c)
			if err != nil {
				return err
			}
			return inNamespace(c, func(fd int) error { return a.applyFaults(ctx, c, fd, faults) })
		},
	}
}

// effectFlags say what a fault does, and for how long.
func effectFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "cut", Usage: "drop all packets"},
		&cli.BoolFlag{Name: "reject", Usage: "answer all packets with ICMP errors, like a firewall's reject rule"},
		&cli.BoolFlag{Name: "reset", Usage: "like --reject, but answer TCP with resets"},
		&cli.StringFlag{Name: "loss", Usage: "drop this `SHARE` of packets, such as 20%"},
		&cli.StringFlag{Name: "duplicate", Usage: "duplicate this `SHARE` of the UDP packets sent to the peers"},
		&cli.DurationFlag{Name: "delay", Usage: "delay packets by this `DURATION`, such as 40ms; at most 8192 packets wait at a receiver, and further ones are dropped and reported"},
		&cli.DurationFlag{Name: "jitter", Usage: "vary the delay by up to this `DURATION` in either direction"},
		&cli.StringFlag{Name: "reorder", Usage: "let this `SHARE` of UDP packets skip the delay, which reorders them"},
		&cli.StringFlag{Name: "rate", Usage: "limit the bandwidth from each peer to `RATE`, such as 1mbit; UDP beyond a backlog of 64 KiB is dropped and reported"},
		&cli.StringFlag{Name: "only", Usage: "affect only this `PROTOCOL`: udp or tcp"},
		&cli.DurationFlag{Name: "for", Usage: "remove the fault after this `DURATION`, at most 168h"},
	}
}

// readEffectFlags returns a fault without an ID and peers. ttl is the default of --for, or 0 if that is required.
func readEffectFlags(c *cli.Command, ttl time.Duration) (base kernelfault.Fault, err error) {
	if c.IsSet("for") {
		ttl = c.Duration("for")
	} else if ttl == 0 {
		return base, usagef("--for is required: specify how long the fault lasts, such as --for 30s")
	}
	base = kernelfault.Fault{TTL: ttl, Only: kernelfault.Protocol(c.String("only"))}
	if c.IsSet("only") {
		// Without a guess at what was meant: icmp is no typo.
		if base.Only != kernelfault.UDP && base.Only != kernelfault.TCP {
			return base, usagef("invalid --only %q: use udp or tcp", base.Only)
		}
	}
	base.Effect, err = readEffect(c)
	return base, err
}

// readFaults makes the faults that the flags ask for: one, or one for each
// family of addresses.
func readFaults(c *cli.Command) ([]kernelfault.Fault, error) {
	base, err := readEffectFlags(c, 0)
	if err != nil {
		return nil, err
	}
	if base.Effect == (kernelfault.Effect{}) {
		return nil, usagef("no effect specified: use --cut, --reject, --reset, --loss, --duplicate, --delay, --reorder or --rate")
	}
	v4, v6, err := readPeers(c.StringSlice("from"))
	if err != nil {
		return nil, err
	}
	var faults []kernelfault.Fault
	for _, family := range []struct {
		id    string
		peers []netip.Addr
	}{{"cli", v4}, {"cli-v6", v6}} {
		if len(family.peers) == 0 {
			continue
		}
		f := base
		f.ID, f.Peers = family.id, family.peers
		if err := f.Validate(); err != nil {
			return nil, usagef("invalid fault: %s", strings.ReplaceAll(strings.TrimPrefix(err.Error(), fmt.Sprintf("fault %q: ", f.ID)), "\n", "; "))
		}
		faults = append(faults, f)
	}
	return faults, nil
}

func readEffect(c *cli.Command) (kernelfault.Effect, error) {
	e := kernelfault.Effect{
		Cut: c.Bool("cut"), Reject: c.Bool("reject"), Reset: c.Bool("reset"),
		Delay: c.Duration("delay"), Jitter: c.Duration("jitter"),
	}
	for name, share := range map[string]*float64{"loss": &e.Loss, "duplicate": &e.Duplicate, "reorder": &e.Reorder} {
		if !c.IsSet(name) {
			continue
		}
		v, err := scenario.ParseFraction(c.String(name))
		if err != nil {
			return e, usagef("--%s: %w", name, err)
		}
		*share = float64(v)
	}
	if c.IsSet("rate") {
		v, err := scenario.ParseRate(c.String("rate"))
		if err != nil {
			return e, usagef("--rate: %w", err)
		}
		e.Rate = int64(v)
	}
	return e, nil
}

// readPeers reads addresses and sorts them by family.
func readPeers(lists []string) (v4, v6 []netip.Addr, err error) {
	for _, list := range lists {
		for text := range strings.SplitSeq(list, ",") {
			text = strings.TrimSpace(text)
			addr, err := netip.ParseAddr(text)
			if err != nil {
				return nil, nil, usagef("invalid --from %q: expected an IP address without a port, such as 10.0.0.2", text)
			}
			if addr = addr.Unmap(); addr.Is4() {
				v4 = append(v4, addr)
			} else {
				v6 = append(v6, addr)
			}
		}
	}
	if len(v4)+len(v6) == 0 {
		return nil, nil, usagef("--from is required: specify the addresses of the peers")
	}
	return v4, v6, nil
}

// applyFaults keeps the faults in effect until their time is over or the
// process is told to end.
func (a *app) applyFaults(ctx context.Context, c *cli.Command, namespace int, faults []kernelfault.Fault) (err error) {
	table, err := kernelfault.Open(kernelfault.Config{Namespace: namespace, Log: faultLog(a.faultOutput(), zerolog.WarnLevel)})
	if err != nil {
		return cannotFault(err)
	}
	defer func() { err = errors.Join(err, cannotFault(table.Close())) }()
	if err := table.Change(faults, nil); err != nil {
		return cannotFault(err)
	}
	over := time.NewTimer(faults[0].TTL)
	defer over.Stop()
	for _, f := range faults {
		if err := a.print(effectText(f) + " from " + peerList(f.Peers) + "\n"); err != nil {
			return err
		}
	}
	if err := a.print("active until " + stamp(a.now().Add(faults[0].TTL)) + "; press Ctrl-C to remove it earlier\n"); err != nil {
		return err
	}
	end, err := stayInEffect(ctx, table, over.C)
	a.noteDropped("the fault", table.Dropped())
	if err = errors.Join(err, table.Close()); err != nil {
		return err
	}
	return a.print(end)
}

// noteDropped reports loss that the user has not asked for.
func (a *app) noteDropped(fault string, packets uint64) {
	if packets > 0 {
		a.note("%s dropped %s instead of delaying them: a receiver holds at most 8192 packets, and 64 KiB of UDP per peer "+
			"with --rate, and loses them when another fault there ends", clean(fault), words.Count(int(packets), "packet"))
	}
}

// lookEvery is how often it is looked whether faults are still there; the table
// itself notices with the renewals of its lease.
const lookEvery = 200 * time.Millisecond

// stayInEffect waits for the end of the faults and says which one it was. It is
// an error when somebody else has removed them.
func stayInEffect(ctx context.Context, table *kernelfault.Table, over <-chan time.Time) (string, error) {
	// A change of nothing fails when the table is no longer there.
	removed := func() error {
		if err := table.Change(nil, nil); err != nil {
			return &failure{code: exitFailed, err: fmt.Errorf("the faults were removed before their time was up: %w", err),
				hint: "`heartbeat fault clear` may have been run in another shell; apply the faults again"}
		}
		return nil
	}
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-over:
			return "time is up; faults removed\n", removed()
		case <-ctx.Done():
			return "interrupted; faults removed\n", removed()
		case <-tick.C:
			if len(table.Active()) > 0 {
				continue
			}
			if err := removed(); err != nil {
				return "", err
			}
		}
	}
}

// faultLog is a log of what does faults.
func faultLog(out io.Writer, level zerolog.Level) zerolog.Logger {
	return zerolog.New(out).Level(level).With().Timestamp().Logger()
}

// faultOutput is where its lines go: to people, on stderr.
func (a *app) faultOutput() io.Writer {
	console := plaintext.Console(a.stderr, newTerminal(a.stderr).colour)
	console.TimeFormat = time.RFC3339
	return console
}

// effectText says what a fault does, such as "loss 20%, delay 40ms ± 5ms (udp)".
func effectText(f kernelfault.Fault) string { return effectWords(f) + scopeText(f) }

func effectWords(f kernelfault.Fault) string {
	var words []string
	e := f.Effect
	if e.Cut {
		words = append(words, "cut")
	}
	if e.Reset {
		words = append(words, "reset")
	} else if e.Reject {
		words = append(words, "reject")
	}
	share := func(name string, v float64, of string) {
		if v > 0 {
			words = append(words, name+" "+scenario.Fraction(v).String()+of)
		}
	}
	ofUDP := " of UDP"
	if f.Only == kernelfault.UDP {
		ofUDP = ""
	}
	share("loss", e.Loss, "")
	share("duplicate", e.Duplicate, ofUDP)
	if e.Delay > 0 {
		text := "delay " + e.Delay.String()
		if e.Jitter > 0 {
			text += " ± " + e.Jitter.String()
		}
		words = append(words, text)
	}
	share("reorder", e.Reorder, ofUDP)
	if e.Rate > 0 {
		words = append(words, "rate "+scenario.Rate(e.Rate).String())
	}
	return strings.Join(words, ", ")
}

// scopeText says to which packets a fault is limited, such as " (udp, port 7946)".
func scopeText(f kernelfault.Fault) string {
	var limits []string
	if f.Only != "" && f.Only != kernelfault.All {
		limits = append(limits, clean(string(f.Only)))
	}
	for _, port := range f.Ports {
		limits = append(limits, fmt.Sprint("port ", port))
	}
	if len(limits) == 0 {
		return ""
	}
	return " (" + strings.Join(limits, ", ") + ")"
}

// peerList is the addresses in order, the first few of them.
func peerList(peers []netip.Addr) string {
	const most = 4
	peers = slices.SortedFunc(slices.Values(peers), netip.Addr.Compare) // the kernel has its own order
	var words []string
	for i, p := range peers {
		if i == most && len(peers) > most+1 {
			words = append(words, fmt.Sprintf("%d more", len(peers)-most))
			break
		}
		words = append(words, p.String())
	}
	return listed(words)
}

// timeLeft rounds a duration to what a person wants to know.
func timeLeft(d time.Duration) string {
	if d < 10*time.Second {
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}
