package cliutil

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// ReorderArgs moves flags to where the parser expects them, so that users can write them anywhere:
// "status CID --enc json" becomes "--enc json status CID".
//
// A flag belongs to the command if the command defines it, and otherwise to the program. An unknown
// flag is passed to the command, whose parser rejects it by name. After an unknown command it stays
// in place, so that the command is reported instead. "--" ends the flags, and "-" is an argument.
func ReorderArgs(app *cli.App, args []string) []string {
	if len(args) < 2 || Completing(args) {
		return args
	}
	line := splitArgs(app, args)
	out := slices.Concat(args[:1], line.global, line.path, line.local)
	if len(line.rest) > 0 && (len(line.path) > 0 || strings.HasPrefix(line.rest[0], "-")) {
		out = append(out, "--")
	}
	return append(out, line.rest...)
}

// commandLine holds the words of a command line by their role.
type commandLine struct {
	global, local []string // the flags of the program and of the command, with their values
	path, rest    []string // the command's names and its arguments
}

func splitArgs(app *cli.App, args []string) commandLine {
	globals := flagTable(app.Flags)
	var path, flags, local, rest []string
	commands, own := app.Commands, map[string]bool{}
	tail, wantsHelp := args[1:], false
	for len(tail) > 0 {
		arg := tail[0]
		tail = tail[1:]
		if arg == "--" {
			rest = append(rest, tail...)
			break
		}
		if arg == "-" || !strings.HasPrefix(arg, "-") {
			if next := commandNamed(commands, arg); next != nil && len(rest) == 0 {
				path = append(path, arg)
				commands, own = next.Subcommands, flagTable(next.Flags)
				continue
			}
			rest = append(rest, arg)
			continue
		}
		name, _, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		takes, isOwn := own[name]
		global, isGlobal := globals[name]
		if !isOwn && !isGlobal && len(rest) > 0 && len(commands) > 0 {
			rest = append(rest, arg)
			continue
		}
		wantsHelp = wantsHelp || isOwn && !hasValue && (name == "help" || name == "h")
		target := &local
		if !isOwn && (isGlobal || len(path) == 0) {
			target, takes = &flags, global
		}
		*target = append(*target, arg)
		if takes && !hasValue && len(tail) > 0 {
			*target = append(*target, tail[0])
			tail = tail[1:]
		}
	}
	if wantsHelp && len(commands) == 0 {
		rest = nil // the parser would take an argument for a help topic
	}
	return commandLine{global: flags, local: local, path: path, rest: rest}
}

// Completing reports whether args is a shell completion request.
func Completing(args []string) bool {
	return args[len(args)-1] == "--generate-bash-completion"
}

// flagTable maps each flag name to whether the flag takes a value.
func flagTable(flags []cli.Flag) map[string]bool {
	table := map[string]bool{"help": false, "h": false}
	for _, f := range flags {
		documented, ok := f.(cli.DocGenerationFlag)
		for _, name := range f.Names() {
			table[name] = ok && documented.TakesValue()
		}
	}
	return table
}

func commandNamed(commands []*cli.Command, name string) *cli.Command {
	for _, c := range commands {
		if c.HasName(name) {
			return c
		}
	}
	return nil
}

// ErrURL is returned by Open when it is given a URL instead of a file name.
var ErrURL = errors.New("expected a file, not a URL")

// Open opens the file that an argument names. Its errors do not quote a URL or
// user:password@host, which can contain credentials.
func Open(name string) (*os.File, error) {
	file, err := os.Open(name)
	var failed *fs.PathError
	switch {
	case !errors.As(err, &failed):
	case strings.Contains(name, "://"):
		return nil, ErrURL
	case strings.Contains(name, ":") && strings.Contains(name, "@"):
		failed.Path = syntax.Redact(name)
	}
	return file, err
}

// ExtendDurations makes every cli.DurationFlag of the commands accept what syntax.Duration
// does, such as 30d. Call it after all commands are added.
func ExtendDurations(app *cli.App) {
	Walk(app.Commands, func(c *cli.Command) {
		for i, f := range c.Flags {
			if duration, ok := f.(*cli.DurationFlag); ok {
				c.Flags[i] = durationFlag{duration}
			}
		}
	})
}

type durationFlag struct{ *cli.DurationFlag }

// Apply defines the flag and replaces its parser.
func (f durationFlag) Apply(set *flag.FlagSet) error {
	if err := f.DurationFlag.Apply(set); err != nil {
		return err
	}
	for _, name := range f.Names() {
		value := durationValue(f.Value)
		set.Lookup(name).Value = &value
	}
	return nil
}

type durationValue time.Duration

// Set parses the value of the flag.
func (d *durationValue) Set(text string) error {
	value, err := syntax.Duration(text)
	if err != nil {
		return errors.New("expected a duration such as 90s or 48h")
	}
	*d = durationValue(value)
	return nil
}

// String returns the form that cli.Context.Duration parses.
func (d *durationValue) String() string { return time.Duration(*d).String() }

// Get returns a time.Duration.
func (d *durationValue) Get() any { return time.Duration(*d) }
