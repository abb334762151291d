package main

import (
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func changesCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "changes",
		Usage: "List changes to the pinset since a log index",
		Description: "Prints one line per change: its log index, the CID, and whether the CID is now in the pinset (ADDED) or not (REMOVED). " +
			"Use 'cluster-ctl status' to see whether peers have the content.\n\n" +
			"About the last 100,000 changes are kept; the error for an older index explains how to continue. One index can have " +
			"many changes, so resume from the last index that was followed by a higher one.\n\n" +
			"Example:\n  cluster-ctl changes --since 1200 --follow",
		Flags: []cli.Flag{
			&cli.Uint64Flag{Name: "since", Usage: "list changes after this log `INDEX` (0: from the first change)"},
			&cli.BoolFlag{Name: "follow", Aliases: []string{"f"}, Usage: "keep waiting for new changes until interrupted"},
		},
		Action: func(c *cli.Context) error {
			return show.All(&p.Screen, p.cluster.Changes(c.Context, c.Uint64("since"), c.Bool("follow")), show.Change)
		},
	}
}
