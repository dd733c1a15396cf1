package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// The checks that Diagnose adds to those of gossip.Diagnose.
const (
	CheckConfig = "config"
	checkFiles  = "files"
)

const (
	// reservedFiles is what an agent needs beside inbound gossip streams: API clients, health checks and its own files.
	reservedFiles = 512
	// sampledMembers is how many members of a running agent's view are tested along with the seeds.
	sampledMembers = 3
)

// Diagnose checks this host against its cluster. api is the running agent, or nil.
func Diagnose(ctx context.Context, s *config.Settings, api *httpapi.Client, info *httpapi.Info) ([]gossip.Finding, error) {
	cfg := s.Gossip
	cfg.Name = NodeName(s)
	first := gossip.Finding{Check: CheckConfig, Result: gossip.FindingOK, Message: "the settings and the files that they name are valid"}
	s = withKeyOfRunning(ctx, s, api, info)
	_, err := Check(s)
	dirErr := CheckNewDataDir(s) // a check as root would only hide it
	err = config.Join(err, dirErr)
	if err != nil {
		first.Result, first.Message = gossip.FindingProblem, strings.ReplaceAll(err.Error(), "\n", "; ")
		first.Fix = "correct that"
		if os.Geteuid() > 0 && strings.Contains(first.Message, syscall.EACCES.Error()) && dirErr == nil {
			first.Fix = "run `sudo heartbeat doctor`; do not change the permissions of the keyring or of tokens"
		}
	}
	findings := []gossip.Finding{first, fileLimit(ctx, cfg.MaxStreams+reservedFiles, api)}
	skip := func(why, fix string) ([]gossip.Finding, error) {
		return append(findings, gossip.Finding{Check: "network", Result: gossip.FindingUnchecked, Message: why, Fix: fix}), ctx.Err()
	}
	if cfg.Keyring, err = futureKeyring(ctx, s, api != nil); err != nil {
		return skip("nothing can be tested without the keyring "+s.KeyringPath, "")
	}
	var members []netip.AddrPort
	seeds := s.Seeds
	if api != nil {
		if info.Encrypted && cfg.Keyring == nil {
			return skip("the running agent uses the keyring "+cmp.Or(info.Keyring, "of another setting")+", which these settings do not name",
				"pass the agent's --config, --data-dir or --keyring")
		}
		adopt(&cfg, s, info)
		members = sampleMembers(ctx, api)
		if s.Origin("cluster.seeds") == "default" && info.Seeds != "" {
			// The doctor often runs as root, so it opens no file that an API response names.
			seeds = slices.DeleteFunc(strings.Split(info.Seeds, ","), func(text string) bool {
				seed, _ := gossip.ParseSeed(text, gossip.DefaultPort)
				return seed.File != ""
			})
			if len(seeds)+len(members) == 0 {
				return skip("the running agent reads its seeds from "+info.Seeds, "pass the agent's --config or --join")
			}
		}
	}
	_, _ = resolveAdvertise(ctx, s, &cfg) // the first finding has the error
	network, err := gossip.Diagnose(ctx, cfg, seeds, members)
	if err != nil {
		return skip("nothing can be tested: "+oneLine(err), "")
	}
	return append(findings, network...), nil
}

// withKeyOfRunning replaces the default keyring by the one of this user that the running agent uses, or else by none.
// That agent may have been given a name, a data directory or a keyring by a flag.
func withKeyOfRunning(ctx context.Context, s *config.Settings, api *httpapi.Client, info *httpapi.Info) *config.Settings {
	if api == nil || !s.OwnKeyring {
		return s
	}
	found := *s
	if info.Encrypted {
		if _, err := gossip.LoadKeyring(s.KeyringPath); errors.Is(err, fs.ErrPermission) {
			return s // the check of the files advises sudo
		}
		keys, _ := api.Keys(ctx) // without them, every keyring counts as another one
		// The doctor often runs as root, so it does not open the path that the API names.
		paths, running := []string{s.KeyringPath}, neighborsOf(s)
		for _, one := range running.list() {
			paths = append(paths, one.Keyring)
		}
		for _, found.KeyringPath = range paths {
			ring, err := gossip.LoadKeyring(found.KeyringPath)
			if err == nil && len(keys) > 0 && keys[0].ID == ring.List()[0].ID {
				found.OwnKeyring = found.KeyringPath == s.KeyringPath
				return &found
			}
		}
	}
	found.KeyringPath, found.OwnKeyring = "", false
	return &found
}

// futureKeyring returns the key that the agent has, or that its start would take, or one like it would generate.
func futureKeyring(ctx context.Context, s *config.Settings, running bool) (*gossip.Keyring, error) {
	if theirs := neighborsKey(ctx, s); theirs != nil && !running {
		return theirs, nil
	}
	ring, err := loadKeyring(s)
	if err != nil || ring != nil || s.KeyringPath == "" {
		return ring, err
	}
	if s.Invitation != nil {
		return nil, errors.New("only the agent redeems an invitation")
	}
	if err := checkHasKey(ctx, s, nil); err != nil {
		return nil, err
	}
	key, err := gossip.GenerateKey(256)
	if err != nil {
		return nil, err
	}
	return gossip.NewKeyring(key)
}

// adopt fills in what the running agent was started with, where the settings have only a default.
func adopt(cfg *gossip.Config, s *config.Settings, info *httpapi.Info) {
	unset := func(key string) bool { return s.Origin(key) == "default" }
	cfg.Name = info.Name
	if unset("cluster.name") {
		cfg.Cluster = info.Cluster
	}
	if bind, err := netip.ParseAddrPort(info.Bind); err == nil && (unset("network.port") || cfg.Port == 0) {
		cfg.Port = int(bind.Port())
		if unset("network.bind") {
			cfg.Bind = bind.Addr().String()
		}
	}
	if addr, err := netip.ParseAddrPort(info.Advertise); err == nil && unset("network.advertise") {
		cfg.Advertise, cfg.AdvertisePort = addr.Addr().String(), int(addr.Port())
	}
}

// sampleMembers prefers live members. A node that is cut off has only failed ones.
func sampleMembers(ctx context.Context, api *httpapi.Client) (addrs []netip.AddrPort) {
	view, err := api.Members(ctx, httpapi.Filter{})
	if err != nil {
		return nil // the seeds remain, and the findings name each address that was tested
	}
	for _, state := range []string{"alive", "suspect", "failed"} {
		for _, m := range view.Members {
			if addr, err := netip.ParseAddrPort(m.Addr); err == nil && m.State == state && !m.Local {
				addrs = append(addrs, addr)
			}
		}
		if len(addrs) > 0 {
			break
		}
	}
	return addrs[:min(len(addrs), sampledMembers)]
}

func fileLimit(ctx context.Context, need int, api *httpapi.Client) gossip.Finding {
	whose, limit, open := "an agent started from this shell", float64(openFileLimit()), 0.0
	if api != nil {
		metrics, _ := api.Metrics(ctx) // without them the limit is 0
		whose, limit, open = "the agent", metrics["process_max_fds"], metrics["process_open_fds"]
	}
	f := gossip.Finding{Check: checkFiles, Result: gossip.FindingProblem,
		Message: fmt.Sprintf("%s may open %.0f files", whose, limit),
		Fix:     "raise the limit, with LimitNOFILE=65536 in the systemd unit or `ulimit -n 65536`, and restart the agent"}
	switch {
	case limit == 0:
		f.Result, f.Message, f.Fix = gossip.FindingUnchecked, "cannot read the open file limit of "+whose, ""
	case limit < float64(need):
		f.Message += fmt.Sprintf(", and needs %d (network.max_streams plus %d)", need, reservedFiles)
	case open > 0.8*limit:
		f.Message += fmt.Sprintf(", and has %.0f open", open)
	default:
		f.Result, f.Fix = gossip.FindingOK, ""
	}
	return f
}
