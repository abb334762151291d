package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/logins"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/internal/version"
)

func main() {
	cli.HelpPrinter = cliutil.PrintHelp
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	screen := show.Screen{Out: os.Stdout, Err: os.Stderr, Terminal: term.IsTerminal(int(os.Stderr.Fd())), Lines: terminalLines,
		Columns: terminalColumns(os.Stdout), ErrColumns: terminalColumns(os.Stderr)}
	p := &program{Screen: screen, in: os.Stdin, interactive: term.IsTerminal(int(os.Stdin.Fd())),
		outTerminal: term.IsTerminal(int(os.Stdout.Fd())), loginsPath: logins.DefaultPath()}
	code := p.run(ctx, os.Args)
	stop()
	if err := cliutil.CloseStdout(); err != nil && code == exitOK {
		p.report(err)
		code = exitLocalError
	}
	os.Exit(code)
}

// terminalLines returns the height of the terminal on stdout, or 0 if stdout is not a terminal.
func terminalLines() int {
	_, height, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0
	}
	return height
}

// program is the state of one invocation: its streams and global flags.
type program struct {
	show.Screen
	args         []string // the command line
	in           io.Reader
	interactive  bool           // in is a terminal, so prompts are possible
	outTerminal  bool           // stdout is a terminal, also one that reports no size
	compat       bool           // print output as ipfs-cluster-ctl does
	hasAPIToken  bool           // the credential is an API token
	apiTokenID   string         // its ID
	loginsPath   string         // the file of saved logins; empty for none
	currentLogin string         // the login in use, if no flag or variable named it
	advice       loginAdvice    // for a connection or credentials that are refused
	cluster      *client.Client // set before a command runs
	resumeKey    *string        // replaces the command's --key if that was the key of --cert
	members      []api.ID       // the peers, once listMembers has fetched them
	listings     []*cli.Command // the commands that accept --enc csv
}

// run executes a command line and returns the exit code.
func (p *program) run(ctx context.Context, args []string) int {
	if request, ok := cliutil.ParseValuesRequest(args); ok {
		return p.completeValues(ctx, request)
	}
	p.args = args
	p.compat = len(args) > 0 && filepath.Base(args[0]) == "ipfs-cluster-ctl"
	stdout := p.Out
	output := cliutil.NewOutput(stdout)
	p.Out = output
	app := p.app()
	// Combined short flags (-rq) are disabled during shell completion, because the parser would reject
	// partial flags.
	app.UseShortOptionHandling = !cliutil.Completing(args)
	cliutil.Ignored{Warn: p.warn, UsesAll: func(flag string) bool { return flag == "key" && p.resumeKey != nil }}.Watch(app, args)
	err := output.Finish(suggestions.Run(ctx, app, args))
	p.Out = stdout
	p.warnOfHiddenRoots(err)
	p.report(err)
	if api.CodeOf(err) == api.CodeNotFound {
		p.hintOtherForms(ctx)
	}
	return exitCode(ctx, err)
}

func (p *program) app() *cli.App {
	app := &cli.App{
		Name:    "cluster-ctl",
		Usage:   "Manage the pins and peers of a Holdfast cluster",
		Version: version.String(),
		Description: "Connects to the REST API of a peer: the one that --host names, the one saved by 'cluster-ctl login', or the one on this " +
			"machine. Flags can come before or after arguments.\n\n" + recommendedHelp + "\n\n" +
			"Exit codes: 0 success; 1 invalid arguments, connection failure or another local error; 2 the peer returned an " +
			"error; 3 unknown command; 4 or 5 a backup was saved or restored with incomplete pins; 62 --wait-timeout expired; 125 interrupted.\n\n" + cliutil.ManualHelp + "\n\n" +
			"Examples:\n  cluster-ctl add report.pdf\n  cluster-ctl pin add --wait CID\n  cluster-ctl status CID\n  cluster-ctl peers ls",
		Flags:                     globalFlags(),
		Before:                    p.before,
		Action:                    unknownCommand,
		Writer:                    p.Out,
		ErrWriter:                 p.Err,
		Reader:                    p.in,
		ExitErrHandler:            func(*cli.Context, error) {}, // run chooses the exit code
		DisableSliceFlagSeparator: true,
		EnableBashCompletion:      true,
	}
	app.Commands = p.commands()
	cliutil.Walk(app.Commands, p.finishCommand)
	pointToRecommendedWays(app)
	cliutil.GroupHelp(app, commandGroups)
	cliutil.ExtendDurations(app)
	cliutil.ShortenUsageErrors(app, usagef)
	cliutil.AdviseOnFlags(app, flagAdvice)
	return app
}

// commands returns the top-level commands. Each needs an entry in commandGroups.
func (p *program) commands() []*cli.Command {
	return []*cli.Command{
		p.withoutNamespace(idCommand(p)),
		p.withoutNamespace(group("peers", "List, drain and remove peers, and choose the voters", peersLsCommand(p), peersRmCommand(p),
			peersPromoteCommand(p), peersDemoteCommand(p), peersAutoCommand(p), peersTransferCommand(p), peersDrainCommand(p))),
		p.withoutNamespace(repairCommand(p)),
		p.withoutNamespace(maintenanceCommand(p)),
		p.withoutNamespace(rebalanceCommand(p)),
		scrubCommand(p),
		p.withoutNamespace(disksCommand(p)),
		backupCommand(p),
		p.withoutNamespace(workersCommand(p)),
		p.withoutNamespace(debugCommand(p)),
		usageCommand(p),
		proofCommand(p),
		p.withoutNamespace(policyCommand(p)),
		addCommand(p),
		syncCommand(p),
		group("upload", "List and cancel unfinished resumable uploads", uploadLsCommand(p), uploadCancelCommand(p)),
		uploadURLCommand(p),
		downloadLinkCommand(p),
		getCommand(p),
		catCommand(p),
		lsCommand(p),
		group("pin", "Add, remove and list pins",
			pinAddCommand(p), pinRmCommand(p), pinConfirmCommand(p), pinLsCommand(p), pinExplainCommand(p), pinUpdateCommand(p), pinConvertCommand(p)),
		trashCommand(p),
		allocationsCommand(p),
		statusCommand(p),
		changesCommand(p),
		eventsCommand(p),
		recoverCommand(p),
		importPinsCommand(p),
		pinsetCommand(p),
		nameCommand(p),
		followCommand(p),
		distCommand(p),
		p.withoutNamespace(namespaceCommand(p)),
		configCommand(p),
		tokenCommand(p),
		denyCommand(p),
		orbitDBCommand(p),
		webhookCommand(p),
		auditCommand(p),
		p.withoutNamespace(secretCommand(p)),
		p.withoutNamespace(group("ipfs", "Collect garbage, and manage the IPFS nodes' own pins", ipfsGCCommand(p), ipfsPinsCommand(p), ipfsUnpinCommand(p))),
		benchCommand(p),
		p.withoutNamespace(versionCommand(p)),
		p.withoutNamespace(healthCommand(p)),
		completionCommand(),
		loginCommand(p),
		logoutCommand(p),
		commandsCommand(),
		cliutil.Manual(1),
	}
}

// group returns a command that has only subcommands.
func group(name, usage string, commands ...*cli.Command) *cli.Command {
	return &cli.Command{Name: name, Usage: usage, Subcommands: commands, Action: unknownCommand}
}

// printResult prints the result of a request, or returns the request's error.
func printResult[T any](to *show.Screen, result T, err error, text func(io.Writer, T)) error {
	if err != nil {
		return err
	}
	return show.One(to, result, text)
}

// printWith is like printResult for a result that write prints in every encoding.
func printWith[T any](to *show.Screen, result T, err error, write func(*show.Screen, T) error) error {
	if err != nil {
		return err
	}
	return write(to, result)
}

// printSlice is like printResult for a listing that was fetched in one piece.
func printSlice[T any](to *show.Screen, items []T, err error, listing show.Listing[T]) error {
	if err != nil {
		return err
	}
	return show.Slice(to, items, listing)
}

// finishCommand makes a leaf command reject arguments unless it declares ArgsUsage, and any command reject
// --enc csv unless it prints a listing.
func (p *program) finishCommand(command *cli.Command) {
	if isGroup := len(command.Subcommands) > 0 && command.Description == ""; !isGroup && !slices.Contains(p.listings, command) {
		p.rejectCSV(command)
	}
	command.HideHelpCommand = len(command.Subcommands) == 0
	if action := command.Action; len(command.Subcommands) == 0 && command.ArgsUsage == "" {
		command.Action = func(c *cli.Context) error {
			if c.Args().Present() {
				return usagef("%s takes no argument, got %q", c.Command.HelpName, c.Args().First())
			}
			return action(c)
		}
	}
}

// unknownCommand is the action of a group: it prints the help, or rejects an unknown subcommand.
func unknownCommand(c *cli.Context) error {
	if !c.Args().Present() {
		if c.Command.Name == c.App.Name {
			return cli.ShowAppHelp(c)
		}
		return cli.ShowSubcommandHelp(c)
	}
	name := "cluster-ctl"
	if c.Command != nil && c.Command.HelpName != "" {
		name = c.Command.HelpName
	}
	return &unknownCommandError{fmt.Sprintf("unknown command %q%s; '%s --help' lists the commands", syntax.Redact(c.Args().First()), suggestions.For(c), name)}
}

// commandsCommand lists every command on a line of its own, for scripts.
func commandsCommand() *cli.Command {
	return &cli.Command{
		Name:   "commands",
		Usage:  "List all commands",
		Hidden: true,
		Action: func(c *cli.Context) error {
			var list func(prefix string, commands []*cli.Command)
			list = func(prefix string, commands []*cli.Command) {
				for _, command := range commands {
					if command.Hidden || command.Name == "help" {
						continue
					}
					path := prefix + " " + command.Name
					if len(command.Subcommands) == 0 || command.Description != "" { // skip commands that only group subcommands; they have no description
						fmt.Fprintln(c.App.Writer, path)
					}
					list(path, command.Subcommands)
				}
			}
			list(c.App.Name, c.App.Commands)
			return nil
		},
	}
}
