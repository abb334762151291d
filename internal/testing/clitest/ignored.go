package clitest

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

// IgnoredInput gives every command of a program each of its flags twice, and one argument too many, and checks that
// nothing is lost without a warning or an error. It replaces the commands' actions.
func IgnoredInput(t *testing.T, newApp func() *cli.App) {
	p, app := &program{t: t, newApp: newApp}, newApp()
	p.checkCommands(nil, app.Commands)
	for _, flag := range app.Flags {
		first, second := twice(flag)
		p.check([]string{first, "version", second}, "--"+flag.Names()[0]+" ")
	}
}

type program struct {
	t      *testing.T
	newApp func() *cli.App
}

func (p *program) checkCommands(parent []string, commands []*cli.Command) {
	for _, command := range commands {
		path := append(slices.Clone(parent), command.Name)
		p.checkCommands(path, command.Subcommands)
		full := slices.Concat(path, slices.Repeat([]string{"argument"}, len(strings.Fields(command.ArgsUsage))))
		p.check(full, "")
		if strings.Contains(command.ArgsUsage, "...") {
			p.check(append(full, "surplus"), "")
		} else {
			p.check(append(full, "surplus"), `"surplus"`)
		}
		for _, flag := range command.Flags {
			first, second := twice(flag)
			want := "--" + flag.Names()[0] + " "
			if list, isList := flag.(*cli.StringSliceFlag); isList && !strings.Contains(list.Usage, "KEY=VALUE") {
				want = ""
			}
			p.check(slices.Concat(path, []string{first, second}), want)
		}
	}
}

// twice returns a flag under its last name with two values that it accepts.
func twice(flag cli.Flag) (first, second string) {
	names := flag.Names()
	values := []string{"1s", "2s"}
	switch flag.(type) {
	case *cli.BoolFlag, *cli.IntFlag, *cli.UintFlag, *cli.Uint64Flag:
		values = []string{"0", "1"}
	case *cli.StringSliceFlag:
		values = []string{"name=a", "name=b"}
	case *cli.StringFlag:
		values = []string{"text", "json"}
	}
	prefix := "--" + names[len(names)-1] + "="
	return prefix + values[0], prefix + values[1]
}

// check runs a command line. Its warning or error must contain want, or be empty like want.
func (p *program) check(words []string, want string) {
	p.t.Helper()
	app := p.newApp()
	app.Before = nil
	cliutil.Walk(app.Commands, func(c *cli.Command) { c.Action = func(*cli.Context) error { return nil } })
	got, args := "", append([]string{app.Name}, words...)
	cliutil.Ignored{Warn: func(text string) { got += text }}.Watch(app, args)
	if err := app.RunContext(p.t.Context(), cliutil.ReorderArgs(app, args)); errors.Is(err, cliutil.ErrRepeated) {
		got += err.Error()
	} else if err != nil {
		p.t.Errorf("%s: %v", words, err)
	}
	if !strings.Contains(got, want) || want == "" && got != "" {
		p.t.Errorf("%s: got %q, want %q", words, got, want)
	}
}
