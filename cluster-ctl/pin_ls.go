package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

func pinLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "ls",
		Usage:     "List pins, or show one pin",
		ArgsUsage: "[CID]",
		Description: "Shows what is pinned and which peers it is allocated to. A terminal also shows how many of the wanted copies " +
			"are complete. Use 'cluster-ctl status' to see which peers have the content.\n\n" +
			"--size counts a block that several pins share once for each pin. Within a pin, each block counts once.\n\n" + allNamespacesHelp + "\n\n" +
			"Examples:\n  cluster-ctl pin ls --name-prefix backups/ --size\n  cluster-ctl pin ls --sort size --limit 10\n" +
			"  cluster-ctl pin ls --namespace acme --enc csv",
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "size", Usage: "show the size of each pin and the total; slower, because the peers are queried"},
			&cli.StringFlag{Name: "sort", DefaultText: "by CID", Usage: "order the pins by `KEY`: size (largest first; implies --size), name, or " +
				"created (newest first); reads all matching pins, and without --limit keeps them in memory"},
			&cli.BoolFlag{Name: "reverse", Usage: "reverse the order of --sort; pins of unknown size stay last"},
			&cli.StringFlag{Name: "filter", Value: "all",
				Usage: "comma-separated pin `TYPES` to list: pin, meta-pin, clusterdag-pin, shard-pin or all"},
			allNamespacesFlag("list the pins of all namespaces; needs the scope admin"),
		}, filterFlags()...),
		Action: p.listPins,
	})
}

func (p *program) listPins(c *cli.Context) error {
	filter, err := p.parseFilter(c)
	if err != nil {
		return err
	}
	all, err := p.applyAllNamespaces(c)
	if err != nil {
		return err
	}
	order, err := parseSort(c)
	if err != nil {
		return err
	}
	if c.NArg() == 0 {
		return p.listMatchingPins(c, filter, order, all)
	}
	if c.Bool("count") || !filter.SelectsAll() || filter.After.Defined() || filter.Limit > 0 || order != nil {
		return usagef("specify either a CID or filter flags, not both")
	}
	if c.Bool("size") {
		return usagef("--size applies only to lists; 'cluster-ctl status CID' shows the size of one pin")
	}
	p.warnOfUnused(c, "with a CID", "filter")
	cid, err := cidArg(c)
	if err != nil {
		return err
	}
	pin, err := p.cluster.Allocation(c.Context, cid)
	if err != nil {
		return p.explainAbsence(c, cid.String(), err)
	}
	if err := show.OnePin(&p.Screen, pin, all); err != nil || p.Width() == 0 {
		return err
	}
	status, _ := p.cluster.Status(c.Context, cid, false) // without it, the copies are shown as unknown
	_, err = fmt.Fprintf(p.Out, "\n%s\n", describeCopies(copies.Of(pin, status)))
	return err
}

// listMatchingPins prints the pins that filter and --filter select, in the given order if it is not nil.
func (p *program) listMatchingPins(c *cli.Context, filter api.PinFilter, order pinOrder, namespaces bool) error {
	for _, name := range strings.Split(c.String("filter"), ",") {
		t, err := api.ParsePinType(strings.TrimSpace(name))
		if err != nil {
			return usagef("%v", err)
		}
		filter.Types = append(filter.Types, t)
	}
	if c.Bool("count") {
		n, err := p.cluster.Count(c.Context, filter)
		return p.Count(n, err)
	}
	limit := filter.Limit
	if order != nil {
		filter.Limit = 0
	}
	if c.Bool("size") || c.String("sort") == "size" {
		pins := p.cluster.Sizes(c.Context, filter)
		if order != nil {
			pins = sorted(pins, order, limit)
		}
		return show.SizedPins(&p.Screen, pins, namespaces)
	}
	pins := p.cluster.Allocations(c.Context, filter)
	if order != nil {
		pins = sorted(pins, func(a, b api.Pin) int { return order(api.SizedPin{Pin: a}, api.SizedPin{Pin: b}) }, limit)
	}
	if p.Width() == 0 {
		return show.List(&p.Screen, pins, show.PinListing(namespaces))
	}
	showUnknown := func(error) error { return c.Context.Err() }
	return show.List(&p.Screen, withCopies(c.Context, p.cluster, pins, showUnknown), pinTable(namespaces))
}

func pinExplainCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "explain",
		Usage:     "Explain why a pin is allocated to its peers and what each peer is doing",
		ArgsUsage: "CID",
		Description: "Lists the holders first, marked with *, then any other peers that would be chosen now, then the rest by score. The " +
			"score is computed from free space, fill level and the CID; peer tags take precedence over it.",
		Flags: []cli.Flag{pinNameFlag()},
		Action: func(c *cli.Context) error {
			id, err := p.pinArg(c)
			if err != nil {
				return err
			}
			explanation, err := p.cluster.Explain(c.Context, id)
			noteOthers(&p.Screen, explanation.OtherNamespaces)
			return printWith(&p.Screen, explanation, err, show.ExplanationReport)
		},
	})
}

func changesCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "changes",
		Usage: "List changes to the pinset since a log index",
		Description: "Prints one line per change: its log index, the CID, and whether the CID is now in the pinset (ADDED) or not (REMOVED). " +
			"Use 'cluster-ctl status' to see whether peers have the content.\n\n" +
			"About the last 250,000 changes are kept, from at most about 100,000 log indexes; " +
			"the error for an older index explains how to continue. One index can have " +
			"many changes, so resume from the last index that was followed by a higher one.\n\n" +
			"Example:\n  cluster-ctl changes --since 1200 --follow",
		Flags: []cli.Flag{
			&cli.Uint64Flag{Name: "since", Usage: "list changes after this log `INDEX` (0: from the first change; fails once old changes have been discarded)"},
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep waiting for new changes until interrupted"},
		},
		Action: func(c *cli.Context) error {
			return show.List(&p.Screen, p.cluster.Changes(c.Context, c.Uint64("since"), c.Bool("follow")), show.ChangeListing(c.Bool("follow")))
		},
	})
}
