package cliutil

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// Group lists the top-level commands that the help shows under one heading.
type Group struct {
	Title    string // the heading, without the word "commands"
	Commands []string
}

// Ungrouped returns the names of the visible commands of app that are in no group.
func Ungrouped(app *cli.App, groups []Group) (names []string) {
	for _, c := range app.VisibleCommands() {
		if !slices.ContainsFunc(groups, func(g Group) bool { return slices.Contains(g.Commands, c.Name) }) {
			names = append(names, c.Name)
		}
	}
	return names
}

// GroupHelp makes the help of app list its commands by group. The last group also gets "help" and
// the ungrouped commands. Call it after all commands are added.
//
// The cli package's categories are not used, because it sorts them by name.
func GroupHelp(app *cli.App, groups []Group) {
	var list strings.Builder
	for i, group := range groups {
		if i == len(groups)-1 {
			group.Commands = slices.Concat(group.Commands, Ungrouped(app, groups))
		}
		fmt.Fprintf(&list, "\n%s COMMANDS:\n", strings.ToUpper(group.Title))
		for _, name := range group.Commands {
			if c := app.Command(name); c != nil {
				fmt.Fprintf(&list, "%s%s  %s\n", indent, strings.Join(c.Names(), ", "), c.Usage)
			}
		}
	}
	app.CustomAppHelpTemplate = fmt.Sprintf(groupedHelp, list.String())
}

const groupedHelp = `NAME:
   {{template "helpNameTemplate" .}}

USAGE:
   {{.HelpName}} [global options] command [command options]
{{%q}}   help, h  Show the help of a command

DESCRIPTION:
   {{template "descriptionTemplate" .}}

VERSION:
   {{.Version}}

GLOBAL OPTIONS:{{template "visibleFlagTemplate" .}}
`

// Find follows words down the command tree. It returns the last command that they name, or nil, and
// the number of words used.
func Find(commands []*cli.Command, words []string) (found *cli.Command, used int) {
	for _, word := range words {
		next := commandNamed(commands, word)
		if next == nil {
			break
		}
		found, commands, used = next, next.Subcommands, used+1
	}
	return found, used
}
