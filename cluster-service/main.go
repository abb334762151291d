package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/internal/version"
)

func main() {
	cli.HelpPrinter = cliutil.PrintHelp
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// Restore the default handlers, so that a second signal ends the process immediately.
	context.AfterFunc(ctx, stop)
	p := program{streams{os.Stdin, os.Stdout, os.Stderr}, environment{os.LookupEnv, os.Environ}}
	if err := errors.Join(p.run(ctx, os.Args), cliutil.CloseStdout()); err != nil {
		fmt.Fprintln(os.Stderr, "cluster-service:", err)
		os.Exit(1)
	}
}

// program is one invocation with its streams and environment.
type program struct {
	streams
	environment
}

// run executes a command line.
func (p program) run(ctx context.Context, args []string) error {
	output := cliutil.NewOutput(p.out)
	p.out = output
	app := p.app()
	cliutil.Ignored{Warn: func(text string) { fmt.Fprintln(p.err, "warning:", text) }}.Watch(app, args)
	err := output.Finish(suggestions.Run(ctx, app, args))
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w; under systemd, list the directory in ReadWritePaths= ('systemctl edit holdfast'); "+
			"in a container, mount a volume there", err)
	}
	return err
}

// app builds the command tree.
func (p program) app() *cli.App {
	app := &cli.App{
		Name:  "cluster-service",
		Usage: "Run and administer a peer of a Holdfast cluster",
		Description: "A peer consists of an IPFS node, a replica of the cluster's pinset, and the HTTP APIs.\n\n" +
			"To try a local cluster of three peers, run 'cluster-service dev'. For a real cluster, set cluster.listen on every " +
			"machine to an address that the others can reach (the default is loopback). Run 'init' and 'daemon' on the first " +
			"machine. For each further peer, run 'token create' on the first machine, then 'join TOKEN' and 'daemon' on the " +
			"new one.\n\n" + cliutil.ManualHelp + "\n\nExit codes: 0 success; 1 error.",
		Version:              version.String(),
		Reader:               p.in,
		Writer:               p.out,
		ErrWriter:            p.err,
		EnableBashCompletion: true,
		// Do not split --set at commas: they separate the items of a list setting.
		DisableSliceFlagSeparator: true,
		Before:                    p.cancelOnHangup,
		Action:                    p.rootAction,
		ExitErrHandler:            func(*cli.Context, error) {}, // main prints the error
		Commands: []*cli.Command{
			initCommand(p), daemonCommand(p), joinCommand(p), leaveCommand(p), tokenCommand(p), secretCommand(p), stateCommand(p),
			recoverCommand(p), devCommand(p), configCommand(p), healthCommand(p), mountCommand(p), unmountCommand(), versionCommand(p),
			cliutil.Completion("cluster-service", fmt.Errorf), cliutil.Manual(8),
		},
	}
	cliutil.Walk(app.Commands, finishCommand)
	cliutil.GroupHelp(app, commandGroups)
	cliutil.ExtendDurations(app)
	cliutil.ShortenUsageErrors(app, fmt.Errorf)
	return app
}

// finishCommand makes a command without an action print its subcommands, and makes any other
// command reject arguments unless it declares ArgsUsage.
func finishCommand(command *cli.Command) {
	switch action := command.Action; {
	case action == nil:
		command.Action = groupAction
	case command.ArgsUsage == "":
		command.Action = func(c *cli.Context) error {
			if err := noArguments(c); err != nil {
				return err
			}
			return action(c)
		}
	}
}

// groupAction is the action of a command that has only subcommands.
func groupAction(c *cli.Context) error {
	if c.Args().Present() {
		return fmt.Errorf("unknown command %q%s; '%s --help' lists the commands", syntax.Redact(c.Args().First()), suggestions.For(c), c.Command.HelpName)
	}
	return cli.ShowSubcommandHelp(c)
}

// rootAction runs if no known command was given.
func (p program) rootAction(c *cli.Context) error {
	if c.Args().Present() {
		return fmt.Errorf("unknown command %q%s; 'cluster-service help' lists the commands", syntax.Redact(c.Args().First()), suggestions.For(c))
	}
	return errors.Join(cli.ShowAppHelp(c), errors.New("no command given"))
}

// cancelOnHangup cancels a command on SIGHUP, except the daemon, which reloads its settings instead.
func (p program) cancelOnHangup(c *cli.Context) error {
	if c.Args().First() != daemonName && !signal.Ignored(syscall.SIGHUP) {
		ctx, stop := signal.NotifyContext(c.Context, syscall.SIGHUP)
		context.AfterFunc(ctx, stop)
		c.Context = ctx
	}
	return nil
}

// noArguments returns an error if the command has arguments.
func noArguments(c *cli.Context) error {
	if c.Args().Present() && c.IsSet("set") { // do not quote the argument: it may be part of a password
		return fmt.Errorf("%s takes no argument; quote --set values that contain spaces", c.Command.FullName())
	}
	if c.Args().Present() {
		return fmt.Errorf("%s takes no argument, got %q", c.Command.FullName(), syntax.Redact(c.Args().First()))
	}
	return nil
}

func dirFlag() *cli.StringFlag {
	return &cli.StringFlag{Name: "dir", Aliases: []string{"d"},
		Usage: "the peer's data directory, `DIR`", EnvVars: []string{"CLUSTER_DIR"}, Value: defaultDir(),
		DefaultText: "~/.holdfast, or " + serviceDir + " if you own it, are not root and have no ~/.holdfast",
		Action: func(_ *cli.Context, dir string) error {
			if err := config.CheckDirectory(dir); err != nil {
				return fmt.Errorf("--dir or CLUSTER_DIR: %w", err)
			}
			return nil
		}}
}

func setFlag() *cli.StringSliceFlag {
	return &cli.StringSliceFlag{Name: "set",
		Usage: "override a setting for this run, as `KEY=VALUE` ('config show' lists the keys); repeatable", Action: checkAssignments}
}

func encFlag() *cli.StringFlag {
	check := func(_ *cli.Context, enc string) error {
		if enc != "text" && enc != "json" {
			return fmt.Errorf("invalid --enc %q; use text or json", enc)
		}
		return nil
	}
	return &cli.StringFlag{Name: "enc", Value: "text", Usage: "output `FORMAT`: text or json", Action: check}
}

func apiVersion() api.Version {
	return api.Version{Version: version.Version, Commit: version.Commit()}
}

// serviceDir is the data directory of the systemd unit in deploy/systemd.
const serviceDir = "/var/lib/holdfast"

// defaultDir is the data directory when neither --dir nor CLUSTER_DIR names one: ~/.holdfast.
// For the user who owns serviceDir it is that directory, unless ~/.holdfast exists, so that
// 'sudo -u holdfast cluster-service …' finds the service's peer.
func defaultDir() string {
	home, _ := os.UserHomeDir() // on error, use the working directory
	personal := filepath.Join(home, ".holdfast")
	if _, err := os.Stat(personal); err != nil && os.Geteuid() != 0 && ownedByCaller(serviceDir) {
		return serviceDir
	}
	return personal
}

func ownedByCaller(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}

func versionCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "Print the version and commit",
		Action: func(c *cli.Context) error {
			_, err := fmt.Fprintln(p.out, "cluster-service version", version.String())
			return err
		},
	}
}
