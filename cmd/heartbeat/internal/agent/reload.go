package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// reload takes over what can change while the agent runs: the settings that the
// table marks so (log level, tags, seeds), the files of services and the content of
// the API's token and certificate files. Everything that can be refused is looked at first, so that
// a broken configuration leaves all as it was.
//
// The encryption keys are read only at the start. "heartbeat keys" changes both the
// node and the file, and reading the file again could undo that.
func (a *agent) reload(ctx context.Context) (httpapi.ReloadAnswer, error) {
	a.notify.reloading()
	defer func() { a.notify.ready(statusOf(a.node.View())) }()
	var answer httpapi.ReloadAnswer
	next, err := a.opts.Reload()
	if err != nil {
		return answer, err
	}
	access, err := a.prepareAccess(next)
	if err != nil {
		return answer, err
	}

	files, err := services.Read(next)
	if err != nil {
		return answer, err
	}
	servicesChanged, err := a.services.Reload(files) // the last step that can be refused
	if err != nil {
		return answer, err
	}

	changed := a.settings.Changed(next)
	accessChanged, err := a.applyAccess(access)
	if err != nil {
		return answer, fmt.Errorf("service definitions were reloaded, but nothing else: %w", err)
	}
	for _, d := range changed {
		if d.Reload && a.takeOver(ctx, d.Key, next) {
			answer.TakenOver = append(answer.TakenOver, d.Key)
		} else {
			answer.NeedARestart = append(answer.NeedARestart, d.Key)
		}
	}
	if ring := a.node.Keyring(); ring != nil && ring.FileDiffers() {
		answer.Warnings = append(answer.Warnings, fmt.Sprintf("the keyring %s differs from the keys in use, and a "+
			"restart would load it; unless that is intended, restore it from another member", a.settings.KeyringPath))
	}
	answer.TakenOver = append(answer.TakenOver, accessChanged...)
	if servicesChanged {
		answer.TakenOver = append(answer.TakenOver, "the services")
	}
	line := a.log.Info().Strs("taken_over", answer.TakenOver)
	if len(answer.NeedARestart) > 0 {
		line = a.log.Warn().Strs("taken_over", answer.TakenOver).Strs("need_a_restart", answer.NeedARestart)
	}
	line.Msg("reloaded the configuration")
	for _, warning := range answer.Warnings {
		a.log.Warn().Msg(warning)
	}
	a.warn(next)
	return answer, nil
}

// reloadOnSignal is a reload that nobody waits for: the log has its errors.
func (a *agent) reloadOnSignal(ctx context.Context) {
	if a.opts.Reload == nil {
		a.log.Warn().Msg("SIGHUP: this agent has no configuration to reload")
		return
	}
	if _, err := a.reload(ctx); err != nil {
		a.log.Error().Strs("problems", strings.Split(err.Error(), "\n")).Msg("the configuration was rejected: nothing was changed")
	}
}

// reloaded is what became of a reload that the API has asked for.
type reloaded struct {
	answer httpapi.ReloadAnswer
	err    error
}

// askReload lets serve, which owns the settings, reload them.
func (a *agent) askReload(ctx context.Context) (httpapi.ReloadAnswer, error) {
	done := make(chan reloaded, 1)
	select {
	case a.reloads <- done:
	case <-a.ending:
		return httpapi.ReloadAnswer{}, gossip.ErrClosed
	case <-ctx.Done():
		return httpapi.ReloadAnswer{}, ctx.Err()
	}
	r := <-done // takes at most as long as a change of the tags
	return r.answer, r.err
}

// warn logs what of the settings may not be what was meant.
func (a *agent) warn(s *config.Settings) {
	for _, note := range s.Notes() {
		a.log.Warn().Msg(note.String())
	}
}

// takeOver brings one setting of next into effect and reports whether it could.
func (a *agent) takeOver(ctx context.Context, key string, next *config.Settings) bool {
	if strings.HasPrefix(key, "api.") { // applyAccess has applied those that it could
		return !slices.ContainsFunc(a.settings.Changed(next), func(d config.Setting) bool { return d.Key == key })
	}
	now := *a.settings
	switch key {
	case "log.level":
		level, err := zerolog.ParseLevel(next.Log.Level)
		if err != nil {
			a.log.Error().Err(err).Msg("the log level is unchanged")
			return false
		}
		a.hub.SetLevel(level)
		now.Log.Level = next.Log.Level
	case "node.tags":
		if err := a.tags.configure(ctx, now.Gossip.Tags, next.Gossip.Tags); err != nil {
			a.log.Warn().Err(err).Msg("cannot apply node.tags")
			return false
		}
		now.Gossip.Tags = next.Gossip.Tags
	case "cluster.seeds":
		a.join(ctx, next.Seeds)
		now.Seeds = next.Seeds
	case "services.dir":
		now.ServicesDir = next.ServicesDir // reload has read it
	}
	a.settings = &now
	return true
}
