package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/holdfast-ipfs/holdfast/internal/version/release"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	options := release.Options{Source: ".", Epoch: os.Getenv("SOURCE_DATE_EPOCH"), Progress: os.Stdout}
	platforms := flag.String("platforms", "host", "`list` of OS/ARCH, or host")
	flag.StringVar(&options.Version, "version", "", "`version` of the release (default: from git)")
	flag.BoolVar(&options.Cgo, "cgo", false, "link with this machine's C library instead of statically")
	flag.Parse()
	if options.Platforms, err = release.ParsePlatforms(*platforms); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return release.Build(ctx, options)
}
