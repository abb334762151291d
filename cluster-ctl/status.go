package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

func statusCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "status",
		Usage:     "Show the status of pins on each peer",
		ArgsUsage: "[CID...]",
		Description: "Without a CID, shows all pins of the namespace. Each PINNED stands for one complete copy of the content, " +
			"or for a pin in shards, its root and as much redundancy. A failed pin shows the reason, the number of attempts and the time of the next retry.\n\n" +
			"Without --namespace, an administrator also gets the status of a CID that only other namespaces pin.\n\n" +
			"--filter stuck lists the pins that have no reachable complete copy and make no progress.\n\n" + allNamespacesHelp + "\n\n" +
			"Examples:\n  cluster-ctl status CID\n  cluster-ctl status --name photos\n  cluster-ctl status --filter error --watch",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "filter", Usage: "only pins with one of these comma-separated `STATUSES`: " + api.StatusNames()},
			p.localFlag("show only the status on the contacted peer"),
			&cli.BoolFlag{Name: "omit-remote", Usage: "leave out the peers that do not hold the pin; the default for a list on a terminal"},
			allNamespacesFlag("show the pins of all namespaces; needs the scope admin"),
		}, filterFlags(), watchFlags()),
		Action: func(c *cli.Context) error {
			filter, err := api.ParseTrackerStatus(c.String("filter"))
			if err != nil {
				return usagef("%v", err)
			}
			pins, err := p.parseFilter(c)
			if err != nil {
				return err
			}
			query := api.StatusQuery{Filter: filter, Local: c.Bool("local"), Pins: pins, After: pins.After, Limit: pins.Limit}
			for _, text := range c.Args().Slice() {
				cid, err := parseCid(text)
				if err != nil {
					return suggestName(c, text, err)
				}
				query.Cids = append(query.Cids, cid)
			}
			if len(query.Cids) > 0 && (pins.After.Defined() || pins.Limit > 0) {
				return usagef("--after and --limit cannot be combined with CID arguments")
			}
			query.OmitRemote = c.Bool("omit-remote") || !c.IsSet("omit-remote") && p.Width() > 0 && len(query.Cids) == 0 && !query.Local
			if _, err := p.applyAllNamespaces(c); err != nil {
				return err
			}
			err = p.watch(c, func(to *show.Screen) error { return p.printStatuses(c, to, query) })
			if err == nil && len(query.Cids) > 0 {
				p.hintOtherForms(c.Context)
			}
			return err
		},
	})
}

// printStatuses prints the statuses that match query, or their number.
func (p *program) printStatuses(c *cli.Context, to *show.Screen, query api.StatusQuery) error {
	if c.Bool("count") {
		n, err := p.cluster.CountStatuses(c.Context, query)
		return to.Count(n, err)
	}
	if len(query.Cids) == 1 && query.Filter == api.StatusUndefined && query.Pins.SelectsAll() && !query.OmitRemote {
		info, err := p.cluster.Status(c.Context, query.Cids[0], query.Local)
		if err != nil {
			return err
		}
		return show.Statuses(to, p.acrossNamespaces(c, to, query, show.Values(info)), c.Bool("all-namespaces"), "")
	}
	return show.Statuses(to, p.acrossNamespaces(c, to, query, p.cluster.StatusAll(c.Context, query)), c.Bool("all-namespaces"), "no pins found")
}

func recoverCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "recover",
		Usage:     "Retry failed pins, and check that content is complete",
		ArgsUsage: "[CID]",
		Description: "Failed pins are retried automatically, with backoff. This command retries them immediately: one CID, or all failed " +
			"pins.\n\nIf the CID is already pinned, its holders check every block and fetch the missing ones. The command waits for that check.\n\n" +
			"Without a CID, it also starts a scrub of all pins in the background. In a namespace other than the default one, or " +
			"without the scope admin, it only retries the failed pins of that namespace.",
		Flags: []cli.Flag{p.localFlag("run only on the contacted peer"), pinNameFlag()},
		Action: func(c *cli.Context) error {
			if !namesPin(c) {
				return show.Statuses(&p.Screen, p.cluster.RecoverAll(c.Context, c.Bool("local")), false, "no failed pins to retry")
			}
			return p.recoverOne(c, c.Bool("local"))
		},
	})
}

// recoverOne makes the holders of the pin that the command line names retry or verify it.
func (p *program) recoverOne(c *cli.Context, local bool) error {
	cid, err := p.pinArg(c)
	if err != nil {
		return err
	}
	info, err := p.cluster.Recover(c.Context, cid, local)
	noteOthers(&p.Screen, info.OtherNamespaces)
	if err == nil {
		info, err = p.awaitChecks(c.Context, info, local, func(copies.Reports) bool { return false })
	}
	return printWith(&p.Screen, info, err, show.OneStatus)
}
