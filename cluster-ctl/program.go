package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/internal/version"
)

// program is one run of the command line: its streams, and what the global
// flags said.
type program struct {
	show.Screen
	args    []string // the command line
	in      io.Reader
	asks    bool           // in is a terminal: somebody can be asked
	compat  bool           // answers what scripts for ipfs-cluster-ctl expect
	cluster *client.Client // set before a command runs
}

// run runs one command line and returns the exit code of the process.
func (p *program) run(ctx context.Context, args []string) int {
	p.args = args
	p.compat = len(args) > 0 && filepath.Base(args[0]) == "ipfs-cluster-ctl"
	app := p.app()
	// While it completes, the parser must bear with half a flag, and cannot when
	// it also splits short ones.
	app.UseShortOptionHandling = !cliutil.Completing(args)
	err := app.RunContext(ctx, cliutil.Arrange(app, args))
	p.report(err)
	return exitCode(ctx, err)
}

func (p *program) app() *cli.App {
	app := &cli.App{
		Name:    "cluster-ctl",
		Usage:   "add files to a Holdfast cluster, keep and drop pins, see who holds what",
		Version: version.String(),
		Description: "Talks to the REST API of one peer. Flags may stand before or after the arguments.\n" +
			"Exit codes: 0 done; 1 wrong arguments, no connection or another error here; 2 the peer answered\n" +
			"with an error; 3 unknown command; 62 the time to wait is over; 125 interrupted.",
		Flags:                     globalFlags(),
		Before:                    p.before,
		Action:                    unknownCommand,
		Writer:                    p.Out,
		ErrWriter:                 p.Err,
		Reader:                    p.in,
		ExitErrHandler:            func(*cli.Context, error) {}, // run decides
		DisableSliceFlagSeparator: true,
		EnableBashCompletion:      true,
	}
	app.Commands = []*cli.Command{
		idCommand(p),
		group("peers", "list and remove peers, and say who votes", peersLsCommand(p), peersRmCommand(p),
			peersPromoteCommand(p), peersDemoteCommand(p), peersAutoCommand(p), peersTransferCommand(p), peersDrainCommand(p)),
		repairCommand(p),
		maintenanceCommand(p),
		rebalanceCommand(p),
		scrubCommand(p),
		usageCommand(p),
		proofCommand(p),
		policyCommand(p),
		addCommand(p),
		group("pin", "list and change the pinset", pinAddCommand(p), pinRmCommand(p), pinConfirmCommand(p), pinLsCommand(p), pinExplainCommand(p), pinUpdateCommand(p)),
		allocationsCommand(p),
		statusCommand(p),
		changesCommand(p),
		recoverCommand(p),
		importPinsCommand(p),
		group("ipfs", "work on the IPFS nodes of the peers", ipfsGCCommand(p), ipfsPinsCommand(p), ipfsUnpinCommand(p)),
		benchCommand(p),
		versionCommand(p),
		healthCommand(p),
		cliutil.Completion("cluster-ctl", usagef),
		commandsCommand(),
		cliutil.Manual(1),
	}
	for _, c := range app.Commands {
		finish(c)
	}
	cliutil.ExtendDurations(app)
	cliutil.Explain(app, usagef)
	return app
}

// group makes a command that only holds others.
func group(name, usage string, commands ...*cli.Command) *cli.Command {
	return &cli.Command{Name: name, Usage: usage, Subcommands: commands, Action: unknownCommand}
}

// finish gives a command and those under it what all of them share.
func finish(c *cli.Command) {
	c.HideHelpCommand = len(c.Subcommands) == 0
	for _, sub := range c.Subcommands {
		finish(sub)
	}
}

// unknownCommand is what a group does when none of its commands was named.
func unknownCommand(c *cli.Context) error {
	if !c.Args().Present() {
		return cli.ShowSubcommandHelp(c)
	}
	name := "cluster-ctl"
	if c.Command != nil && c.Command.HelpName != "" {
		name = c.Command.HelpName
	}
	return &unknownCommandError{fmt.Sprintf("unknown command %q; '%s --help' lists the commands", syntax.Redact(c.Args().First()), name)}
}
