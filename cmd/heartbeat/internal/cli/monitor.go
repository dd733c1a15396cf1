package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/words"
)

var logLevels = []string{"debug", "info", "warn", "error"}

func (a *app) monitorCmd() *cli.Command {
	return &cli.Command{
		Name: "monitor", Category: categoryAsk,
		Usage:       "stream the agent's log",
		Description: "The level applies only to this stream. Press Ctrl-C to stop.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "level", Value: "info", Usage: "only lines of this `LEVEL` and above: " + listedOr(logLevels),
				Action: func(_ context.Context, _ *cli.Command, v string) error { return oneOf("level", v, logLevels) }},
			&cli.BoolFlag{Name: "recent", Usage: "print the lines that the agent has in memory, up to 1024, and exit"},
			formatFlag(formatText, formatJSONL),
		},
		Action: a.follow(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
			show := a.logPrinter(c.String("format"))
			if c.Bool("recent") {
				return showRecentLog(ctx, api, c.String("level"), show)
			}
			return stopped(ctx, api.Logs(ctx, c.String("level"), show))
		}),
	}
}

func showRecentLog(ctx context.Context, api *httpapi.Client, level string, show func(httpapi.LogLine) error) error {
	text, err := api.RecentLog(ctx)
	if err != nil {
		return err
	}
	tooLow := logLevels[:slices.Index(logLevels, level)]
	for line := range bytes.Lines(text) {
		var fields struct{ Level string }
		if json.Unmarshal(line, &fields) != nil || slices.Contains(tooLow, fields.Level) {
			continue
		}
		if err := show(httpapi.LogLine{Line: bytes.TrimSpace(line)}); err != nil {
			return err
		}
	}
	return nil
}

// logPrinter writes log lines as they are, or for people.
func (a *app) logPrinter(format string) func(httpapi.LogLine) error {
	console := plaintext.Console(a.stdout, a.stdout.colour)
	console.TimeFormat, console.TimeLocation = time.RFC3339, time.UTC
	return func(line httpapi.LogLine) error {
		switch {
		case format == formatJSONL && line.Lost > 0:
			return a.jsonLine(line)
		case format == formatJSONL:
			return a.print(plaintext.EscapeJSON(line.Line) + "\n")
		case line.Lost > 0:
			return a.print("... missing here: " + words.Count(int(line.Lost), "line") + "\n")
		}
		_, err := console.Write(line.Line)
		return err
	}
}
