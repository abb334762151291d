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
		Description: "Peers run GC one after another and report progress on stderr. Ctrl-C stops the current peer and skips the rest; " +
			"blocks that were removed are not restored. GC needs a leader to confirm the pinset. Blocks that the holders of a pin " +
			"still have to fetch are kept. The exit code is 2 if GC fails on any peer.\n\n" +
			"A pin that is still being fetched may link to unpinned content, so each peer first waits up to 20 seconds for such " +
			"pins. If one is still pending, the peer keeps that content and names the pin, and the exit code is 2. Run the " +
			"command again when the pin is complete or has failed.",
		Usage: "Run garbage collection (GC) to delete unpinned blocks on all peers",
		Flags: []cli.Flag{p.localFlag("run only on the contacted peer")},
		Action: func(c *cli.Context) error {
			steps := p.cluster.FollowRepoGC(c.Context, c.Bool("local"))
			if !p.compat {
				steps = p.Following(steps)
			}
			gc, err := api.SumRepoGC(steps)
			if err != nil {
				return err
			}
			return errors.Join(show.GCResult(&p.Screen, gc), gcFailure(gc))
		},
	}
}

// gcFailure returns an error if GC failed on any peer.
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
	return api.Errorf(api.CodeUnavailable, "garbage collection failed on %d of %d peers", failed, len(gc.PeerMap))
}

func ipfsPinsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "pins",
		Usage:       "List the pins of the peer's IPFS node that the cluster does not manage",
		Description: "An adopted Kubo repository has such pins, for example. Use 'cluster-ctl import-pins --from-node' to import them.",
		Action: func(c *cli.Context) error {
			if err := p.needChosenPeer(); err != nil {
				return err
			}
			return show.List(&p.Screen, p.cluster.NodePins(c.Context), show.NodePinListing())
		},
	})
}

func ipfsUnpinCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "unpin",
		Usage:       "Remove a pin that the cluster does not manage from the peer's IPFS node",
		ArgsUsage:   "CID",
		Description: "Content that the cluster has pinned is not affected.",
		Flags: []cli.Flag{&cli.StringFlag{Name: "name", Aliases: []string{"n"},
			Usage: "remove the node's pin named `NAME` instead of a CID; fails if several pins have that name"}},
		Action: func(c *cli.Context) error {
			if err := p.needChosenPeer(); err != nil {
				return err
			}
			id, err := p.nodePinArg(c)
			if err != nil {
				return err
			}
			return p.cluster.RemoveNodePin(c.Context, id)
		},
	}
}

// nodePinArg is like pinArg for the pins of the IPFS node that the cluster does not manage.
func (p *program) nodePinArg(c *cli.Context) (api.Cid, error) {
	if !c.IsSet("name") {
		return cidArg(c)
	}
	if c.Args().Present() {
		return api.Cid{}, errNameAndArg(c)
	}
	name := c.String("name")
	return onlyPinNamed(name, "cluster-ctl ipfs pins", func(yield func(api.Pin, error) bool) {
		for pin, err := range p.cluster.NodePins(c.Context) {
			if (err != nil || pin.Name == name) && !yield(api.Pin{Cid: pin.Cid, PinOptions: api.PinOptions{Name: pin.Name}}, err) {
				return
			}
		}
	})
}
