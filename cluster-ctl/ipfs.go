package main

import (
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func ipfsGCCommand(p *program) *cli.Command {
	return &cli.Command{
		Name: "gc",
		Description: "They do it one after the other, and the error stream tells how it goes. With ^C the peer at\n" +
			"work stops, too, and those after it do not begin; what was removed is gone. The exit code is\n" +
			"2 when any of the peers could not. That takes a leader, which confirms what is pinned. What the\n" +
			"holders of a pin have yet to fetch from a peer stays there.\n\n" +
			"A pin that is still being fetched may link to unpinned content, so each peer first waits up to\n" +
			"20 seconds for such pins. If one is still pending then, the peer keeps that content, names the\n" +
			"pin, and the exit code is 2. Run the command again when the pin is complete or has failed.",
		Usage: "remove blocks that nothing keeps from the peers' IPFS repositories",
		Flags: []cli.Flag{localFlag("only on the asked peer")},
		Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			steps := p.cluster.FollowRepoGC(c.Context, c.Bool("local"))
			if !p.compat {
				steps = p.Following(steps)
			}
			gc, err := api.SumRepoGC(steps)
			if err != nil {
				return err
			}
			return errors.Join(show.One(&p.Screen, gc, show.GC), gcFailure(gc))
		},
	}
}

// gcFailure is the error of a collection that some peers could not make.
func gcFailure(gc api.GlobalRepoGC) error {
	failed := 0
	for _, peer := range gc.PeerMap {
		if peer.Error != "" {
			failed++
		}
	}
	if failed == 0 {
		return nil
	}
	return api.Errorf(api.CodeUnavailable, "%d of %d peers could not remove their garbage", failed, len(gc.PeerMap))
}

func ipfsPinsCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "pins",
		Usage: "list the pins of the asked peer's IPFS node that the cluster did not make",
		Description: "Those of a repository that was taken over from Kubo, for example. 'cluster-ctl import-pins --from-node'\n" +
			"brings them into the cluster.",
		Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			return show.All(&p.Screen, p.cluster.NodePins(c.Context), show.NodePin)
		},
	}
}

func ipfsUnpinCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "unpin",
		Usage:       "remove such a pin from the asked peer's IPFS node",
		ArgsUsage:   "CID",
		Description: "What the cluster keeps stays.",
		Action: func(c *cli.Context) error {
			id, err := cidArg(c)
			if err != nil {
				return err
			}
			return p.cluster.RemoveNodePin(c.Context, id)
		},
	}
}
