package cli

import "github.com/urfave/cli/v3"

func (a *app) addressCmd() *cli.Command {
	return &cli.Command{
		Name:      "address",
		Usage:     "hold virtual IPs while this host is the leader",
		ArgsUsage: "ADDRESS[/BITS]...",
		Description: "Run it under a lead with a lease of at least 3s:\n" +
			"  heartbeat lead run vip -- heartbeat address 10.0.0.9/24 --dev eth0\n" +
			"All addresses move together, and a host gives them up when one of the interfaces\n" +
			"loses carrier. The kernel removes them before the lease ends, even if this command\n" +
			"is paused or killed. Needs Linux, and root or CAP_NET_ADMIN and CAP_NET_RAW.",
		Flags: []cli.Flag{&cli.StringSliceFlag{Name: "dev",
			Usage: "the `INTERFACE` for all addresses, or repeated, one for each address in order"}},
		Action: a.address,
	}
}
