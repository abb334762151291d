package cliutil

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// Misuse makes the error of a command line that cannot be carried out.
type Misuse func(format string, args ...any) error

// Explain has a program say in one line what is wrong with its flags, and where they are
// listed, instead of the whole help. It comes after all commands are there.
func Explain(app *cli.App, misuse Misuse) {
	explain := func(c *cli.Context, err error, _ bool) error {
		name, flags := app.Name, app.Flags
		if c.Command != nil && c.Command.HelpName != "" {
			name, flags = c.Command.HelpName, slices.Concat(c.Command.Flags, app.Flags)
		}
		return misuse("%s; '%s --help' lists the flags", readable(err, flags), name)
	}
	app.OnUsageError = explain
	each(app.Commands, func(c *cli.Command) { c.OnUsageError = explain })
}

func each(commands []*cli.Command, do func(*cli.Command)) {
	for _, c := range commands {
		do(c)
		each(c.Subcommands, do)
	}
}

// readable says what a flag takes where the parser says only that it could not read it.
func readable(err error, flags []cli.Flag) string {
	text, unread := strings.CutSuffix(err.Error(), ": parse error")
	if !unread {
		return err.Error()
	}
	for _, f := range flags {
		if !slices.ContainsFunc(f.Names(), func(name string) bool { return strings.HasSuffix(text, " -"+name) }) {
			continue
		}
		switch f.(type) {
		case *cli.IntFlag, *cli.Int64Flag, *cli.UintFlag, *cli.Uint64Flag:
			return text + ": it is a whole number"
		case *cli.BoolFlag:
			return text + ": it is true or false"
		}
	}
	return err.Error()
}
