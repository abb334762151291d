package main

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
)

func recoverCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "recover",
		Usage: "Restart the cluster from this peer after permanently losing quorum",
		Description: "Run this on a stopped peer. It becomes the only member and keeps its pinset. All other members are removed: their " +
			"pins are reallocated, and they must join again with a new data directory.\n\n" +
			"Writes that only the removed members had are lost, so choose the surviving peer with the highest log index " +
			"('cluster-service state hash' prints it). Never run this if the other peers could come back: there would be two " +
			"clusters.\n\nExample:\n  cluster-service recover --force-new-cluster",
		Flags: []cli.Flag{
			dirFlag(),
			&cli.BoolFlag{Name: "force-new-cluster", Usage: "make this peer the only member (required)"},
			&cli.BoolFlag{Name: "yes", Usage: "do not prompt for confirmation"},
		},
		Action: func(c *cli.Context) (err error) {
			if !c.Bool("force-new-cluster") {
				return errors.New("--force-new-cluster is required; read 'cluster-service recover --help' for the consequences")
			}
			r, err := admin.OpenRecovery(c.String("dir"))
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, r.Close()) }()
			p.printRecoveryPlan(r)
			if !c.Bool("yes") {
				if err := p.confirm("Continue? [y/N] ", false); err != nil {
					return err
				}
			}
			if err := r.Recover(); err != nil {
				return err
			}
			fmt.Fprintf(p.out, "peer %s is the only member now, with %d pins\n\nStart it with: cluster-service daemon%s\n"+
				"Then let others join: cluster-service token create%s\n",
				r.Folder.Identity.ID, r.Pins, dirHint(c), dirHint(c))
			return nil
		},
	}
}

// printRecoveryPlan prints what the recovery will do.
func (p program) printRecoveryPlan(r *admin.Recovery) {
	fmt.Fprintf(p.err, "Peer %s will become the only member, with at least %d pins.\n", r.Folder.Identity.ID, r.Pins)
	for _, m := range r.Lost {
		fmt.Fprintf(p.err, "  removed: %s (%s)\n", m.ID, m.Name)
	}
	fmt.Fprintln(p.err, "Never start the removed peers again with their data directories; join them as new peers.\n"+
		"Writes that only they had are lost.")
}
