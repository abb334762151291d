package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	p := &program{in: os.Stdin, interactive: term.IsTerminal(int(os.Stdin.Fd())), Screen: show.Screen{Out: os.Stdout, Err: os.Stderr, Terminal: term.IsTerminal(int(os.Stderr.Fd())), Lines: terminalLines}}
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
