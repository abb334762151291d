package cliutil

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// UsageErrorf creates the error for an invalid command line.
type UsageErrorf func(format string, args ...any) error

// ShortenUsageErrors makes app report an invalid flag in one line that points to --help, instead of
// printing the full help. Call it after all commands are added.
func ShortenUsageErrors(app *cli.App, usagef UsageErrorf) {
	explain := func(c *cli.Context, err error, _ bool) error {
		name, flags := app.Name, app.Flags
		if c.Command != nil && c.Command.HelpName != "" {
			name, flags = c.Command.HelpName, slices.Concat(c.Command.Flags, app.Flags)
		}
		return usagef("%s; '%s --help' lists the flags", describeFlagError(err, flags), name)
	}
	app.OnUsageError = explain
	Walk(app.Commands, func(c *cli.Command) { c.OnUsageError = explain })
}

// FlagAdvice answers a flag of another tool.
type FlagAdvice struct {
	Command string // its path, or "" for every command that lacks the flag
	Flag    string
	Advice  string
}

// AdviseOnFlags adds advice to the errors for unknown flags. Call it after ShortenUsageErrors.
func AdviseOnFlags(app *cli.App, all []FlagAdvice) {
	for _, a := range all {
		wrap := func(explain cli.OnUsageErrorFunc) cli.OnUsageErrorFunc {
			return func(c *cli.Context, err error, isSubcommand bool) error {
				if strings.HasSuffix(err.Error(), "not defined: -"+a.Flag) {
					err = fmt.Errorf("%w; %s", err, a.Advice)
				}
				return explain(c, err, isSubcommand)
			}
		}
		if command, _ := Find(app.Commands, strings.Fields(a.Command)); command != nil {
			command.OnUsageError = wrap(command.OnUsageError)
			continue
		}
		app.OnUsageError = wrap(app.OnUsageError)
		Walk(app.Commands, func(c *cli.Command) { c.OnUsageError = wrap(c.OnUsageError) })
	}
}

// Walk calls do for each command and, recursively, for its subcommands.
func Walk(commands []*cli.Command, do func(*cli.Command)) {
	for _, c := range commands {
		do(c)
		Walk(c.Subcommands, do)
	}
}

// describeFlagError replaces the flag package's "parse error" with the expected type.
func describeFlagError(err error, flags []cli.Flag) string {
	text, isParseError := strings.CutSuffix(err.Error(), ": parse error")
	if !isParseError {
		return err.Error()
	}
	for _, f := range flags {
		if !slices.ContainsFunc(f.Names(), func(name string) bool { return strings.HasSuffix(text, " -"+name) }) {
			continue
		}
		switch f.(type) {
		case *cli.IntFlag, *cli.Int64Flag, *cli.UintFlag, *cli.Uint64Flag:
			return text + ": expected an integer"
		case *cli.BoolFlag:
			return text + ": expected true or false"
		}
	}
	return err.Error()
}
