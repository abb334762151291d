package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/internal/version"
)

// program is the command line with what it touches.
type program struct {
	streams
	environment
}

// run runs one command line.
func (p program) run(ctx context.Context, args []string) error {
	app := p.app()
	err := app.RunContext(ctx, cliutil.Arrange(app, args))
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w; under systemd, list the directory in ReadWritePaths= ('systemctl edit holdfast'); in a container, mount a volume there", err)
	}
	return err
}

// app is the tree of commands.
func (p program) app() *cli.App {
	app := &cli.App{
		Name:  "cluster-service",
		Usage: "run a peer of a Holdfast cluster",
		Description: "A peer is an IPFS node, a replica of the cluster's pinset, and the HTTP APIs to both.\n" +
			"Try three on this machine with 'cluster-service dev'. For a real one: 'init' and 'daemon'\n" +
			"on the first machine, 'token create' there, and 'join TOKEN' and 'daemon' on the others.",
		Version:              version.String(),
		Reader:               p.in,
		Writer:               p.out,
		ErrWriter:            p.err,
		EnableBashCompletion: true,
		// The commas of --set belong to the lists of settings.
		DisableSliceFlagSeparator: true,
		Before:                    p.endAtHangup,
		Action:                    p.unknown,
		ExitErrHandler:            func(*cli.Context, error) {}, // main prints it, once
		Commands: []*cli.Command{initCommand(p), daemonCommand(p), joinCommand(p), leaveCommand(p), tokenCommand(p), secretCommand(p), stateCommand(p), recoverCommand(p), devCommand(p), configCommand(p), healthCommand(p), mountCommand(p), unmountCommand(p), versionCommand(p),
			cliutil.Completion("cluster-service", fmt.Errorf), cliutil.Manual(8)},
	}
	for _, c := range app.Commands {
		if len(c.Subcommands) > 0 && c.Action == nil {
			c.Action = unknownOfGroup
		}
	}
	cliutil.ExtendDurations(app)
	cliutil.Explain(app, fmt.Errorf)
	return app
}

// unknownOfGroup is the action of a command that only holds others.
func unknownOfGroup(c *cli.Context) error {
	if c.Args().Present() {
		return fmt.Errorf("unknown command %q; '%s --help' lists the commands", syntax.Redact(c.Args().First()), c.Command.HelpName)
	}
	return cli.ShowSubcommandHelp(c)
}

// unknown is the action without a command.
func (p program) unknown(c *cli.Context) error {
	if c.Args().Present() {
		return fmt.Errorf("unknown command %q; 'cluster-service help' lists them", syntax.Redact(c.Args().First()))
	}
	return errors.Join(cli.ShowAppHelp(c), errors.New("give a command"))
}

// endAtHangup ends a command when its terminal does. A peer runs on: to it the
// signal means to reload.
func (p program) endAtHangup(c *cli.Context) error {
	if c.Args().First() != daemonName && !signal.Ignored(syscall.SIGHUP) {
		ctx, stop := signal.NotifyContext(c.Context, syscall.SIGHUP)
		context.AfterFunc(ctx, stop)
		c.Context = ctx
	}
	return nil
}

// noArguments refuses arguments that a command would not look at.
func noArguments(c *cli.Context) error {
	if c.Args().Present() && c.IsSet("set") { // the argument may be a part of a password
		return fmt.Errorf("%s takes no argument; quote a value of --set that has spaces", c.Command.FullName())
	}
	if c.Args().Present() {
		return fmt.Errorf("%s takes no argument, got %q", c.Command.FullName(), syntax.Redact(c.Args().First()))
	}
	return nil
}

func dirFlag() *cli.StringFlag {
	return &cli.StringFlag{Name: "dir", Aliases: []string{"d"}, Usage: "the peer's `FOLDER`", EnvVars: []string{"CLUSTER_DIR"}, Value: defaultDir(),
		DefaultText: "~/.holdfast; " + serviceDir + " for the user who owns it"}
}

func setFlag() *cli.StringSliceFlag {
	return &cli.StringSliceFlag{Name: "set", Usage: "set one setting for this run, as `KEY=VALUE` ('config show' lists them); may be repeated", Action: checkAssignments}
}

func apiVersion() api.Version {
	return api.Version{Version: version.Version, Commit: version.Commit()}
}
