package main

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

func denyCommand(p *program) *cli.Command {
	return group("deny", "Take content down on every peer",
		denyAddCommand(p), denyLsCommand(p), denyRmCommand(p), denyClaimsCommand(p), denyUnpinCommand(p))
}

// withAddress returns an action that takes a reported address. It refuses --namespace, which would seem to limit the action.
func withAddress(action func(*cli.Context, reported.Address) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if namespace := c.String("namespace"); namespace != "" && namespace != api.AllNamespaces {
			return usagef("%s acts in all namespaces; omit --namespace, or use --namespace '*'", c.Command.HelpName)
		}
		text, err := oneArg(c, "CID, URL, name, domain or path")
		if err != nil {
			return err
		}
		address, err := reported.Parse(text)
		if err != nil {
			return usagef("%v", err)
		}
		return action(c, address)
	}
}

// givenCid reports whether the argument is a CID, as in scripts for releases that took nothing else.
func givenCid(c *cli.Context, address reported.Address) bool {
	_, err := api.ParseCid(c.Args().First())
	return err == nil && address.Cid().Defined()
}

// denyTarget resolves the command's argument. A CID needs no request, so it works with peers of every release.
func (p *program) denyTarget(c *cli.Context, address reported.Address) (api.DenyTarget, error) {
	if id := address.Cid(); id.Defined() {
		return api.DenyTarget{Path: address.Path, Cid: id}, nil
	}
	target, err := p.cluster.DenyTarget(c.Context, reported.Spellings(c.Args().First())[0]) // older peers unwrap less
	if err == nil && !p.JSON {
		p.Notef("%s is %s", show.Name(string(target.Path)), target.Cid)
	}
	if target.Warning != "" {
		p.Notef("warning: %s", target.Warning)
	}
	return target, err
}

func denyLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "ls",
		Usage:       "List the cluster's deny rules, newest first",
		Description: "The files in ipfs.gateway_denylists are not listed.\n\nExample:\n  cluster-ctl deny ls",
		Action: func(c *cli.Context) error {
			return show.List(&p.Screen, p.cluster.DenyRules(c.Context), show.DenyRuleListing())
		},
	})
}

func denyUnpinCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "unpin",
		Usage:     "Unpin a denied CID in all namespaces",
		ArgsUsage: "ADDRESS",
		Description: "Removes all claims on the CID at ADDRESS, also protected ones and those in a trash. Pins that only contain it stay. " +
			"Each owner gets an audit record, and the event pin.unpinned with " +
			"the reason takedown. The blocks stay on disk until 'cluster-ctl ipfs gc'.\n\nExample:\n  cluster-ctl deny unpin --dry-run CID",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "dry-run", Usage: "change nothing; show the claims that would be removed"}},
		Action: withAddress(func(c *cli.Context, address reported.Address) error {
			target, err := p.denyTarget(c, address)
			if err != nil {
				return err
			}
			if len(target.Parents) > 0 {
				p.Notef("pins that only contain it stay, such as %s; 'cluster-ctl deny claims' lists them", target.Parents[0].Cid)
			}
			run, summary := p.cluster.RemoveClaims, "claims removed"
			if c.Bool("dry-run") {
				run, summary = p.cluster.Claimants, "claims that would be removed"
			} else if err := p.refuseMoved(c.Context, target); err != nil {
				return err
			}
			found, err := run(c.Context, target.Cid)
			if err == nil && found.Rule == nil {
				p.Notef("%s is not denied; unpinning it needs 'cluster-ctl deny add' first", target.Cid)
			}
			return printResult(&p.Screen, found, err, func(w io.Writer, found api.Claimants) {
				for _, claim := range found.Claims {
					show.Claimant(w, claim)
				}
				fmt.Fprintf(w, "%s: %d\n", summary, len(found.Claims))
			})
		}),
	}
}
