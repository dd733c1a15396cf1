package cli

import (
	"io"

	"github.com/urfave/cli/v3"
)

// Definition returns the tree of commands and flags, for tools that list them. Use Run to execute a command.
func Definition() *cli.Command { return newApp(nil, io.Discard, io.Discard).root }
