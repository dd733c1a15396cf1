package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/discovery/consul"
	"heartbeat/gossip/usertext/words"
)

func (a *app) fromConsulCommand() *cli.Command {
	return &cli.Command{
		Name: "from-consul", Usage: "convert Consul's service definitions, in JSON or HCL, to a service file", ArgsUsage: "FILE...",
		Description: "Prints one file for services.dir, and names on stderr whatever it could not carry over.\n" +
			"A service that needs an unsupported feature is left out, and the exit code is then 1.\n" +
			"FILE may be a directory such as /etc/consul.d, which stands for its *.hcl and *.json files.",
		Action: func(_ context.Context, c *cli.Command) error {
			result, err := consul.Convert(c.Args().Slice())
			for _, note := range result.Notes {
				a.note("%s", clean(note))
			}
			if err != nil {
				return usagef("%s", clean(err.Error()))
			}
			if len(result.Services) > 0 {
				if err := a.document(formatYAML, result.Services); err != nil {
					return err
				}
			}
			if len(result.Omitted) == 0 {
				return nil
			}
			var list strings.Builder
			for _, reason := range result.Omitted {
				list.WriteString("\n  " + clean(reason))
			}
			return fmt.Errorf("converted %s, and left out:%s", words.Count(len(result.Services), "service"), &list)
		},
	}
}
