package cli

import (
	"context"
	"strings"

	"github.com/urfave/cli/v3"
)

// commands lists the verbs in the order of help.
func (a *app) commands() []*cli.Command {
	return []*cli.Command{
		a.agentCmd(),
		a.statusCmd(),
		a.linksCmd(),
		a.membersCmd(),
		a.infoCmd(),
		a.inviteCmd(),
		a.joinCmd(),
		a.leaveCmd(),
		a.forceLeaveCmd(),
		a.tagsCmd(),
		a.announceCmd(),
		a.beatCmd(),
		a.drainCmd(),
		a.undrainCmd(),
		a.eventsCmd(),
		a.monitorCmd(),
		a.doctorCmd(),
		a.tuneCmd(),
		a.whyCmd(),
		a.observersCmd(),
		a.journalCmd(),
		a.partitionsCmd(),
		a.servicesCmd(), a.checksCmd(),
		a.renderCmd(),
		a.leadsCmd(),
		a.leadCmd(),
		a.addressCmd(),
		a.sessionsCmd(),
		a.tasksCmd(),
		a.uiCmd(),
		a.keysCmd(),
		a.reloadCmd(),
		a.healthCmd(),
		a.demoCmd(),
		a.simulateCmd(),
		a.faultCmd(),
		a.faultAgentCmd(),
		a.initCmd(),
		a.configCmd(),
		a.keygenCmd(),
		a.versionCmd(),
		a.completionCmd(),
		a.completeCmd(),
		a.helpCmd(),
	}
}

// formatFlag is the --format of a verb; the first choice is the default.
func formatFlag(choices ...string) cli.Flag {
	return &cli.StringFlag{Name: "format", Aliases: []string{"o"}, Value: choices[0], Local: true,
		Usage:  "output `FORMAT`: " + listedOr(choices),
		Action: func(_ context.Context, _ *cli.Command, v string) error { return oneOf("format", v, choices) },
	}
}

// listedOr is "a, b or c".
func listedOr(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
