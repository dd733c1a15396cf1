package agent

import (
	"os"
	"strings"

	"heartbeat/cmd/heartbeat/internal/services"
)

const (
	servicesName    = "services.state"
	servicesKind    = "services"
	servicesVersion = "1"
)

// lookAfterServices tells the others of the services of this machine, as the last run
// has left them. A file with a fault is no reason not to start.
func (a *agent) lookAfterServices(file keptFile) {
	file.name, file.content = servicesName, "the states of services"
	file.ofLastRun, file.without = "the services of the last run", "drains and registered services are forgotten"
	a.savers.services = newSaver(&file, func(bool) bool {
		kept, changed := a.services.Snapshot()
		return !changed || file.save(seal(servicesKind, servicesVersion, kept))
	})
	a.services = services.New(a.node, a.savers.services, a.log, boot(), a.settings.DNS.TTL) // all agents have the same, mostly, and any of them may have a balancer beside it
	file.load(func(data []byte) error {
		var kept services.Kept
		err := unseal(servicesKind, servicesVersion, data, &kept)
		if err == nil {
			a.services.Restore(kept)
		}
		return err
	})
	files, err := services.ReadFiles(a.settings.ServicesDir)
	if err != nil {
		a.log.Error().Strs("problems", strings.Split(err.Error(), "\n")).Msg("some services are left out: mend their files, and run heartbeat reload")
	}
	if len(files.Ignored) > 0 {
		a.log.Info().Strs("files", files.Ignored).Msg("no services are read from files whose names do not end in .yaml")
	}
	a.services.Load(files.Services, err == nil)
}

// boot names the present start of the machine; empty where the system does not tell.
func boot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // Linux alone has it
	return strings.TrimSpace(string(id))
}
