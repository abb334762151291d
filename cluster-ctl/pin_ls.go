package main

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func pinLsCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "ls",
		Usage:     "list the pinset, or one entry of it",
		ArgsUsage: "[CID]",
		Description: "Shows what must be kept and by whom. How far the peers got is what\n" +
			"'cluster-ctl status' shows.\n" +
			"\n" +
			"With --size a block that several pins need counts for each of them. Within a pin a raw\n" +
			"leaf counts for each link to it, links in a row as one, and any other block once. So\n" +
			"content that repeats itself takes less of a disk than its size.",
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "size", Usage: "show how large each pin is, and all together; the peers are asked for it, which takes longer"},
			&cli.StringFlag{Name: "filter", Value: "all", Usage: "`TYPES` to list, joined by commas: pin, meta-pin, clusterdag-pin, shard-pin, all"},
		}, selectFlags()...),
		Action: func(c *cli.Context) error {
			filter, err := selection(c)
			if err != nil {
				return err
			}
			if c.NArg() == 0 {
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
				if c.Bool("size") {
					return show.Sizes(&p.Screen, p.cluster.Sizes(c.Context, filter))
				}
				return show.All(&p.Screen, p.cluster.Allocations(c.Context, filter), show.Pin)
			}
			if c.Bool("count") || !filter.SelectsAll() || filter.After.Defined() || filter.Limit > 0 {
				return usagef("give a CID, or flags that select pins, not both")
			}
			if c.Bool("size") {
				return usagef("--size is for lists; 'cluster-ctl status CID' shows how large one pin is")
			}
			cid, err := cidArg(c)
			if err != nil {
				return err
			}
			pin, err := p.cluster.Allocation(c.Context, cid)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, pin, show.Pin)
		},
	}
}

func pinExplainCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "explain",
		Usage:     "say where a pin should be and why, and what each peer does about it",
		ArgsUsage: "CID",
		Description: "Its holders come first (*), then the others in the order in which they would get it. The score is\n" +
			"what free space, fill and content come to; tags of peers count before it.",
		Action: func(c *cli.Context) error {
			id, err := cidArg(c)
			if err != nil {
				return err
			}
			explanation, err := p.cluster.Explain(c.Context, id)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, explanation, show.Explanation)
		},
	}
}
