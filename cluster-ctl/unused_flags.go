package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

// warnOfUnused names those of the flags that were given, although they have no effect under a condition.
func (p *program) warnOfUnused(c *cli.Context, condition string, flags ...string) {
	p.warn(cliutil.Unused(c, condition, flags...))
}

// warnOfUnusedAddFlags covers the flags that the peer does not see. It names the others; see ops.AddWarning.
func (p *program) warnOfUnusedAddFlags(c *cli.Context) {
	if c.String("format") == "car" {
		p.warnOfUnused(c, "on a CAR, whose blocks are stored as they are", "hidden")
	} else {
		p.warnOfUnused(c, "without --format car", "partial", "complete")
	}
}

// warnOfUnusedListFlags omits --key, which may name the key of a certificate.
func (p *program) warnOfUnusedListFlags(c *cli.Context) {
	p.warnOfUnused(c, "without --from", "part", "resume-from")
}

func (p *program) warnOfUnusedImportFlags(c *cli.Context) {
	file := c.IsSet("from") && isListFile(c.String("from"))
	if !file {
		p.warnOfUnused(c, "without a file", "part")
	}
	if file || c.Bool("from-node") {
		p.warnOfUnused(c, "without a URL", "from-token")
	}
}

// removesEverywhere are the commands that can remove the copies of namespaces that the caller did not mean.
var removesEverywhere = []string{"policy apply", "ipfs gc", "ipfs unpin"}

// withoutNamespace makes a command and its subcommands, none of which may act in a namespace, warn of --namespace or refuse it.
func (p *program) withoutNamespace(command *cli.Command) *cli.Command {
	cliutil.Walk([]*cli.Command{command}, func(command *cli.Command) {
		action := command.Action
		if action == nil {
			return
		}
		command.Action = func(c *cli.Context) error {
			if namespaceOnCommandLine(c) {
				if _, name, _ := strings.Cut(c.Command.HelpName, " "); slices.Contains(removesEverywhere, name) && c.String("namespace") != api.AllNamespaces {
					return usagef("%s acts on all namespaces; omit --namespace", c.Command.HelpName)
				}
				p.warn("--namespace has no effect on '" + c.Command.HelpName + "'")
			}
			return action(c)
		}
	})
	return command
}
