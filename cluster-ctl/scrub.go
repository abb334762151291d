package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func scrubCommand(p *program) *cli.Command {
	of := &cli.StringFlag{Name: "peer", Usage: "apply to `PEER` only, given by name or ID (default: all peers)"}
	return group("scrub", "Verify stored blocks and repair corrupt or missing ones",
		&cli.Command{
			Name:      "start",
			Usage:     "Start a scrub of all pins or of one pin",
			ArgsUsage: "[CID]",
			Description: "Every peer already scrubs slowly in the background, once per scrub.interval (30 days by default). A manual scrub " +
				"starts from the first pin and runs as fast as scrub.bytes_per_second allows. If a scrub was paused midway, it " +
				"resumes instead, at its earlier speed.\n\n" +
				"Corrupt or missing blocks are fetched from other peers. If no peer has a block, the alert \"unmended\" is raised and " +
				"the pin's status shows the error. With a CID, only that pin is checked. The command then waits until its holders " +
				"have hashed every block, and fails unless all copies are intact or have been repaired.",
			Flags: []cli.Flag{of, pinNameFlag()},
			Action: func(c *cli.Context) error {
				if !namesPin(c) {
					return p.scrub(c, api.ScrubRequest{Start: true})
				}
				if c.IsSet("peer") {
					return errCidAndPeer()
				}
				return p.scrubOne(c)
			},
		},
		p.withCSV(&cli.Command{
			Name:      "status",
			ArgsUsage: "[CID]",
			Usage:     "Show the progress and results of the scrub on each peer",
			Description: "Progress is relative to the total size of the peer's pins; a block that several pins share is read once per pin. " +
				"A scrub resumes after a restart.\n\n" +
				"With a CID, shows the overall scrub of each holder of that pin. Use 'cluster-ctl status CID' to see whether the pin " +
				"itself is complete.",
			Flags:  append([]cli.Flag{of, pinNameFlag()}, watchFlags()...),
			Action: func(c *cli.Context) error { return p.scrub(c, api.ScrubRequest{}) },
		}),
		&cli.Command{
			Name:      "pause",
			ArgsUsage: "[CID]",
			Usage:     "Pause scrubbing",
			Description: "Scrubbing resumes after --for, or with 'cluster-ctl scrub start'. Corruption found in other ways is still repaired.\n\n" +
				"With a CID, the holders of that pin pause scrubbing of all their pins; 'scrub start CID' does not resume it.",
			Flags: []cli.Flag{of, pinNameFlag(),
				&cli.DurationFlag{Name: "for", Usage: "resume after `DURATION`, at most 720h", Value: api.DefaultScrubPause}},
			Action: func(c *cli.Context) error {
				if c.Duration("for") <= 0 {
					return usagef("invalid --for %s; use a positive duration such as 2h", c.Duration("for"))
				}
				return p.scrub(c, api.ScrubRequest{Pause: true, For: c.Duration("for")})
			},
		})
}

func errCidAndPeer() error {
	return usagef("specify either a CID or --peer, not both: a CID selects all holders of that pin")
}

// scrub sends req to the peer named by --peer, or to the holders of the CID argument, and prints
// the scrub states.
func (p *program) scrub(c *cli.Context, req api.ScrubRequest) (err error) {
	if req.Peer, err = p.peerFlag(c); err != nil {
		return err
	}
	var of api.Cid
	if namesPin(c) {
		if c.IsSet("peer") {
			return errCidAndPeer()
		}
		if of, err = p.pinArg(c); err != nil {
			return err
		}
	}
	return p.watch(c, func(to *show.Screen) error {
		all, err := p.sendScrub(c.Context, req, of)
		return printSlice(to, all, err, show.ScrubListing())
	})
}

// sendScrub sends req to each holder of the pin, or unchanged if the CID is undefined. A holder
// that fails gets an entry with the error; sendScrub itself fails only if all do.
func (p *program) sendScrub(ctx context.Context, req api.ScrubRequest, of api.Cid) (all []api.Scrub, err error) {
	var pin api.Pin
	if of.Defined() {
		if pin, err = p.cluster.Allocation(ctx, of); api.CodeOf(err) == api.CodeNotFound {
			if shared, failed := p.cluster.In(api.AllNamespaces).Allocation(ctx, of); failed == nil {
				pin, err = shared, nil // a scrub concerns the holders, whichever namespace pins the CID
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if len(pin.Allocations) == 0 || pin.Sharding != nil { // no CID, or a pin that any peer may have blocks of
		return p.cluster.Scrub(ctx, req)
	}
	answered := false
	for _, req.Peer = range pin.Allocations {
		var one []api.Scrub
		if one, err = p.cluster.Scrub(ctx, req); err != nil {
			one = []api.Scrub{{Peer: req.Peer, Error: err.Error()}}
		}
		all, answered = append(all, one...), answered || err == nil
	}
	if !answered {
		return nil, err
	}
	return all, nil
}
