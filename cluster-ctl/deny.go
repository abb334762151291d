package main

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func denyCommand(p *program) *cli.Command {
	return group("deny", "Take content down on every peer",
		denyAddCommand(p), denyLsCommand(p), denyRmCommand(p), denyClaimsCommand(p), denyUnpinCommand(p))
}

// withClusterWideCid returns an action that takes a CID. It refuses --namespace, which would seem to limit the action.
func withClusterWideCid(action func(*cli.Context, api.Cid) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if namespace := c.String("namespace"); namespace != "" && namespace != api.AllNamespaces {
			return usagef("%s acts in all namespaces; omit --namespace, or use --namespace '*'", c.Command.HelpName)
		}
		id, err := cidArg(c)
		if err != nil {
			return err
		}
		return action(c, id)
	}
}

func denyAddCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "Stop every peer from serving and pinning a CID",
		ArgsUsage: "CID",
		Description: "The rule covers every CID with the same hash, and the paths below it. Existing pins stay until " +
			"'cluster-ctl deny unpin'. Adding a rule again changes its reason.\n\nExample:\n  cluster-ctl deny add --reason malware CID",
		Flags: []cli.Flag{&cli.StringFlag{Name: "reason", Usage: "record `TEXT` as the reason, for administrators only (required)"}},
		Action: withClusterWideCid(func(c *cli.Context, id api.Cid) error {
			if c.String("reason") == "" {
				return usagef("--reason is required, such as --reason 'complaint 1234'")
			}
			rule, err := p.cluster.Deny(c.Context, id, c.String("reason"))
			return printResult(&p.Screen, rule, err, show.DenyRule)
		}),
	}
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

func denyRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "rm",
		Usage:       "Remove the rule that denies a CID",
		ArgsUsage:   "CID",
		Description: "Content that is still stored is served again. Removed pins do not return.\n\nExample:\n  cluster-ctl deny rm CID",
		Action: withClusterWideCid(func(c *cli.Context, id api.Cid) error {
			err := p.cluster.RemoveDenyRule(c.Context, id)
			return printResult(&p.Screen, map[string]api.Cid{"removed": id}, err, func(w io.Writer, _ map[string]api.Cid) {
				fmt.Fprintf(w, "removed the deny rule for %s\n", id)
			})
		}),
	}
}

func denyClaimsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "claims",
		Usage:     "List who pins a CID, in all namespaces",
		ArgsUsage: "CID",
		Description: "Lists the claims on every CID with the same hash, whether it is denied or not. Pins that only contain the CID " +
			"are not listed.\n\nExample:\n  cluster-ctl deny claims CID",
		Action: withClusterWideCid(func(c *cli.Context, id api.Cid) error {
			found, err := p.cluster.Claimants(c.Context, id)
			if err != nil {
				return err
			}
			return show.List(&p.Screen, func(yield func(api.Claimant, error) bool) {
				for _, claim := range found.Claims {
					if !yield(claim, nil) {
						return
					}
				}
			}, show.ClaimantListing())
		}),
	})
}

func denyUnpinCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "unpin",
		Usage:     "Unpin a denied CID in all namespaces",
		ArgsUsage: "CID",
		Description: "Removes all claims on the CID, also protected ones and those in a trash. Each owner gets an audit record, and the event pin.unpinned with " +
			"the reason takedown. The blocks stay on disk until 'cluster-ctl ipfs gc'.\n\nExample:\n  cluster-ctl deny unpin --dry-run CID",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "dry-run", Usage: "change nothing; show the claims that would be removed"}},
		Action: withClusterWideCid(func(c *cli.Context, id api.Cid) error {
			run, summary := p.cluster.RemoveClaims, "claims removed"
			if c.Bool("dry-run") {
				run, summary = p.cluster.Claimants, "claims that would be removed"
			}
			found, err := run(c.Context, id)
			if err == nil && found.Rule == nil {
				p.Notef("%s is not denied; unpinning it needs 'cluster-ctl deny add' first", id)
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
