package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

func main() {
	cli.HelpPrinter = cliutil.PrintHelp
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// Restore the default handlers, so that a second signal ends the process immediately.
	context.AfterFunc(ctx, stop)
	p := program{streams{os.Stdin, os.Stdout, os.Stderr}, environment{os.LookupEnv, os.Environ}}
	if err := p.run(ctx, os.Args); err != nil {
		fmt.Fprintln(os.Stderr, "cluster-service:", err)
		os.Exit(1)
	}
}
