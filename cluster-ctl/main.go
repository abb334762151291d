package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

func main() {
	cli.HelpPrinter = cliutil.PrintHelp
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	screen := show.Screen{Out: os.Stdout, Err: os.Stderr, Terminal: term.IsTerminal(int(os.Stderr.Fd())), Lines: terminalLines}
	p := &program{Screen: screen, in: os.Stdin, interactive: term.IsTerminal(int(os.Stdin.Fd()))}
	code := p.run(ctx, os.Args)
	stop()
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
