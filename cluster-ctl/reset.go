package main

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// resetFlags are the flags of a command whose options stay until it names them.
func resetFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "clear", Usage: "return these stored `OPTIONS` to their defaults, such as replication,metadata or meta-KEY"},
		&cli.BoolFlag{Name: "replace-options", Usage: "return all stored options that no flag names to their defaults"},
	}
}

// readReset reads the flags of resetFlags. The caller validates the names.
func readReset(c *cli.Context) (api.Reset, error) {
	reset := api.Reset{All: c.Bool("replace-options")}
	if !c.IsSet("clear") {
		return reset, nil
	}
	if reset.Clear = syntax.List(strings.Join(c.StringSlice("clear"), ",")); len(reset.Clear) == 0 {
		return reset, usagef("--clear names no option; give one such as metadata")
	}
	return reset, nil
}
