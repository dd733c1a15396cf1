package agent

import (
	"cmp"
	"os"
	"strings"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip"
	"heartbeat/membership"
)

const (
	servicesName    = "services.state"
	servicesKind    = "services"
	servicesVersion = "1"
	// maxServicesBytes has room for every instance at the API's body limit, with each byte escaped.
	maxServicesBytes = 256 << 20
)

// lookAfterServices restores the services of the last run and loads the service files. An invalid file is no reason
// not to start. dirOwner is taken for the owner of saved state that names none.
func (a *agent) lookAfterServices(file stateFile, self, dirOwner storeHeader) {
	file.name, file.limit, file.content = servicesName, maxServicesBytes, "the service states"
	file.ofLastRun, file.without = "the services of the last run", "drains and registered services are not restored"
	file.lost = "drains, registered services and TTL checks"
	type saved struct {
		storeHeader
		services.Kept
	}
	renamed := false // the file has former names, of which the identity remembers only a few
	a.savers.services = newSaver(&file, func(bool) bool {
		kept, changed := a.services.Snapshot()
		return !changed && !renamed || file.save(seal(servicesKind, servicesVersion, saved{self, kept}))
	})
	a.services = services.New(serviceNode{a.node}, a.savers.services, a.log, services.Options{
		Boot: boot(), Watchdog: &a.loops, Networks: a.settings.Gossip.ServiceNetworks,
		StandIn: file.lineage.standIn(a.node),
		DNSTTL:  a.settings.DNS.TTL, // even if this agent serves no DNS: others may, usually with the same TTL
	})
	file.load(func(data []byte) error {
		last := saved{storeHeader: cmp.Or(dirOwner, self)}
		if err := unseal(servicesKind, servicesVersion, data, &last); err != nil {
			return err
		}
		if !file.belongsTo(self, last.storeHeader) {
			return foreignError{owner: last.storeHeader, acknowledged: last.HasClientChanges()}
		}
		renamed = last.storeHeader != self
		a.services.Restore(last.Kept)
		return nil
	})
	files, err := services.Read(a.settings)
	if err != nil {
		a.log.Error().Strs("problems", strings.Split(err.Error(), "\n")).
			Msg("some services were not loaded: fix their files and run heartbeat reload")
	}
	if err := missingServicesDir(a.settings, files); err != nil {
		a.log.Warn().Msg(err.Error())
	}
	if len(files.Ignored) > 0 {
		a.log.Info().Strs("files", files.Ignored).Msg("ignoring service files that do not end in .yaml, .yml or .json")
	}
	a.services.Load(files, err == nil && files.Missing == "")
}

// serviceNode implements services.Node.
type serviceNode struct{ *gossip.Node }

func (n serviceNode) FailedMembers() (names []string) {
	for m := range n.View().All() {
		if m.State == membership.Failed {
			names = append(names, m.Name)
		}
	}
	return names
}

// boot names the present start of the machine; empty where the system does not tell.
func boot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // Linux alone has it
	return strings.TrimSpace(string(id))
}
