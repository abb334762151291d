package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// warnOfUnused names those of the flags that were given, although they have no effect under a condition.
func (p *program) warnOfUnused(c *cli.Context, condition string, flags ...string) {
	given := slices.DeleteFunc(flags, func(name string) bool { return !c.IsSet(name) })
	if len(given) > 0 {
		p.warn("these flags have no effect " + condition + ": --" + strings.Join(given, ", --"))
	}
}

func (p *program) warnOfUnusedAddFlags(c *cli.Context) {
	if c.Bool("no-pin") {
		// The others choose the peers that get the blocks.
		p.warnOfUnused(c, "with --no-pin", "name", "metadata", "expire-in", "protect", "priority", "origins", "max-depth")
	}
	if c.String("format") == "car" {
		p.warnOfUnused(c, "on a CAR, whose blocks are stored as they are", "cid-profile", "layout", "chunker", "raw-leaves", "cid-version", "hash",
			"hidden", "ignore", "ignore-rules-path")
	}
}

// warnOfUnusedListFlags omits --key, which may name the key of a certificate.
func (p *program) warnOfUnusedListFlags(c *cli.Context) {
	p.warnOfUnused(c, "without --from", "part", "resume-from")
}
