package cliutil

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// ErrRepeated is wrapped in the error for a flag that would lose a value.
var ErrRepeated = errors.New("several times")

// Ignored reports the parts of a command line that have no effect.
type Ignored struct {
	Warn func(text string)
	// UsesAll, if not nil, reports whether the program has itself read every value of a flag that takes one.
	UsesAll func(flag string) bool
}

// Watch makes every command of app refuse or warn of the flags in args that lose a value, and warn of arguments that it
// has accepted although its ArgsUsage has no place for them. Call it after all commands are added.
func (i Ignored) Watch(app *cli.App, args []string) {
	Walk(app.Commands, func(command *cli.Command) {
		action := command.Action
		if action == nil {
			return
		}
		command.Action = func(c *cli.Context) error {
			line := splitArgs(app, args)
			if err := cmp.Or(i.checkRepeats(app.Flags, line.global, true), i.checkRepeats(command.Flags, line.local, false)); err != nil {
				return err
			}
			err := action(c)
			if limit := len(strings.Fields(command.ArgsUsage)); err == nil && c.NArg() > limit && !strings.Contains(command.ArgsUsage, "...") {
				i.Warn(fmt.Sprintf("%s ignored the argument %.100q and any after it", command.HelpName, syntax.Redact(c.Args().Get(limit))))
			}
			return err
		}
	})
}

// checkRepeats refuses a flag whose values could be meant to add up. A later switch, or a later global flag that says
// how to connect or print, can only be meant to override the one in an alias. It quotes no values, which can be secrets.
func (i Ignored) checkRepeats(flags []cli.Flag, words []string, global bool) error {
	given := givenValues(flagTable(flags), words)
	for _, flag := range flags {
		name := flag.Names()[0]
		var values []string
		for _, alias := range flag.Names() {
			values = append(values, given[alias]...)
		}
		_, isSwitch := flag.(*cli.BoolFlag)
		switch list, ok := flag.(cli.DocGenerationSliceFlag); {
		case !slices.ContainsFunc(values, func(value string) bool { return value != values[0] }) || i.UsesAll != nil && i.UsesAll(name):
		case ok && list.IsSliceFlag():
			if keys := conflictingKeys(values); len(keys) > 0 && strings.Contains(list.GetUsage(), "`KEY=VALUE`") {
				return fmt.Errorf("--%s sets %.100q %w, and a key has only one value; give it once", name, keys[0], ErrRepeated)
			}
		case isSwitch || global && name != "namespace":
			i.Warn(fmt.Sprintf("--%s is given several times, and only its last value is used; give it once", name))
		default:
			return fmt.Errorf("--%s is given %w, but takes one value; give it once", name, ErrRepeated)
		}
	}
	return nil
}

// givenValues returns the values of each flag in words, which are flags with their values.
func givenValues(takesValue map[string]bool, words []string) map[string][]string {
	given := map[string][]string{}
	for ; len(words) > 0; words = words[1:] {
		name, value, joined := strings.Cut(strings.TrimLeft(words[0], "-"), "=")
		switch {
		case joined:
		case takesValue[name] && len(words) > 1:
			words = words[1:]
			value = words[0]
		default:
			value = "true"
		}
		given[name] = append(given[name], value)
	}
	return given
}

// conflictingKeys returns the keys that have different values among KEY=VALUE pairs.
func conflictingKeys(pairs []string) (keys []string) {
	last := map[string]string{}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if earlier, seen := last[key]; ok && seen && earlier != value && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
		last[key] = value
	}
	return keys
}

// Unused returns a warning that names those of a command's flags that were given, although they have no effect under
// a condition, or "". A flag whose environment variable is set is left out, because that is meant for many commands.
func Unused(c *cli.Context, condition string, names ...string) string {
	var given []string
	for _, flag := range c.Command.Flags {
		name := flag.Names()[0]
		documented, ok := flag.(cli.DocGenerationFlag)
		inherited := ok && slices.ContainsFunc(documented.GetEnvVars(), func(variable string) bool { _, set := os.LookupEnv(variable); return set })
		if slices.Contains(names, name) && c.IsSet(name) && !inherited {
			given = append(given, name)
		}
	}
	if len(given) == 0 {
		return ""
	}
	slices.Sort(given)
	return "these flags have no effect " + condition + ": --" + strings.Join(given, ", --")
}
