package main

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func statusCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "status",
		Usage:     "show how far the peers got with their pins",
		ArgsUsage: "[CID...]",
		Description: "Without a CID, every pin. A pin is PINNED on a peer when every block of it is in that\n" +
			"peer's own store. A pin that failed says why, how often, and when it is tried next.\n" +
			"--filter stuck lists the pins that have no reachable complete copy and make no progress.",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "filter", Usage: "only these `STATUSES`, joined by commas: " + api.StatusNames()},
			localFlag("show only what the asked peer holds"),
		}, selectFlags(), watchFlags()),
		Action: func(c *cli.Context) error {
			filter, err := api.ParseTrackerStatus(c.String("filter"))
			if err != nil {
				return usagef("%v", err)
			}
			pins, err := selection(c)
			if err != nil {
				return err
			}
			query := api.StatusQuery{Filter: filter, Local: c.Bool("local"), Pins: pins, After: pins.After, Limit: pins.Limit}
			for _, text := range c.Args().Slice() {
				cid, err := parseCid(text)
				if err != nil {
					return err
				}
				query.Cids = append(query.Cids, cid)
			}
			if len(query.Cids) > 0 && (pins.After.Defined() || pins.Limit > 0) {
				return usagef("--after and --limit page through the whole list; leave them out where CIDs are given")
			}
			return p.watch(c, func(to *show.Screen) error { return p.statuses(c, to, query) })
		},
	}
}

// statuses shows what a query selects.
func (p *program) statuses(c *cli.Context, to *show.Screen, query api.StatusQuery) error {
	if c.Bool("count") {
		n, err := p.cluster.CountStatuses(c.Context, query)
		return to.Count(n, err)
	}
	if len(query.Cids) == 1 && query.Filter == api.StatusUndefined && query.Pins.SelectsAll() {
		info, err := p.cluster.Status(c.Context, query.Cids[0], query.Local)
		if err != nil {
			return err
		}
		return show.One(to, info, show.Status)
	}
	return show.All(to, p.cluster.StatusAll(c.Context, query), show.Status)
}

func localFlag(usage string) cli.Flag {
	return &cli.BoolFlag{Name: "local", Usage: usage}
}

func recoverCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "recover",
		Usage:     "try failed pins again now, and look whether pinned ones are whole",
		ArgsUsage: "[CID]",
		Description: "Failed pins are tried again by themselves, ever more slowly. This starts the next try at\n" +
			"once: for one CID, or for all that failed. A CID that is pinned is looked at, block by block,\n" +
			"and what is missing is fetched again; without a CID, all that is pinned is looked at in the\n" +
			"background.",
		Flags: []cli.Flag{localFlag("only on the asked peer")},
		Action: func(c *cli.Context) error {
			if c.NArg() == 0 {
				return show.All(&p.Screen, p.cluster.RecoverAll(c.Context, c.Bool("local")), show.Status)
			}
			return p.recoverOne(c, c.Bool("local"))
		},
	}
}

// recoverOne has the holders of the pin that is the argument look at it.
func (p *program) recoverOne(c *cli.Context, local bool) error {
	cid, err := cidArg(c)
	if err != nil {
		return err
	}
	info, err := p.cluster.Recover(c.Context, cid, local)
	if err != nil {
		return err
	}
	return show.One(&p.Screen, info, show.Status)
}

func scrubCommand(p *program) *cli.Command {
	of := &cli.StringFlag{Name: "peer", Usage: "on the peer `PEER-ID` alone; default: on all"}
	return group("scrub", "read every block that pins need, and fetch again what a disk has lost",
		&cli.Command{
			Name:      "start",
			Usage:     "begin now, with all pins or with one",
			ArgsUsage: "[CID]",
			Description: "Every peer does this by itself within scrub.interval (30 days), so slowly that nobody feels it.\n" +
				"Started by hand it goes as fast as scrub.bytes_per_second allows, and begins with the first\n" +
				"pin. One that is paused goes on instead. What is damaged or missing is fetched from other\n" +
				"peers; what nobody has is an alert (unmended), and the pin says so. With a CID its holders look\n" +
				"at that pin alone, as 'cluster-ctl recover CID' has them do.",
			Flags: []cli.Flag{of},
			Action: func(c *cli.Context) error {
				if !c.Args().Present() {
					return p.scrub(c, api.ScrubRequest{Start: true})
				}
				if c.IsSet("peer") {
					return cidAndPeer()
				}
				return p.recoverOne(c, false)
			},
		},
		&cli.Command{
			Name:      "status",
			ArgsUsage: "[CID]",
			Usage:     "show how far each peer is, how long it takes, and what it found",
			Description: "The share is of what the peer's pins need. A block that several pins need is read for each\n" +
				"of them. A scrub goes on after a restart from where it was. With a CID it shows the holders of\n" +
				"that pin, each with its scrub of all pins; whether that pin is whole says 'cluster-ctl status CID'.",
			Flags:  append([]cli.Flag{of}, watchFlags()...),
			Action: func(c *cli.Context) error { return p.scrub(c, api.ScrubRequest{}) },
		},
		&cli.Command{
			Name:      "pause",
			ArgsUsage: "[CID]",
			Usage:     "read nothing for some time",
			Description: "It goes on by itself afterwards, or with 'scrub start'. Damage that is found by other ways is\n" +
				"looked after all the same. With a CID the holders of that pin pause, for all of their pins;\n" +
				"'scrub start CID' does not end that.",
			Flags: []cli.Flag{of, &cli.DurationFlag{Name: "for", Usage: "go on after `TIME`, at most 720h", Value: api.DefaultScrubPause}},
			Action: func(c *cli.Context) error {
				if c.Duration("for") <= 0 {
					return usagef("--for %s: give a time, such as 2h", c.Duration("for"))
				}
				return p.scrub(c, api.ScrubRequest{Pause: true, For: c.Duration("for")})
			},
		})
}

func cidAndPeer() error {
	return usagef("give a CID or --peer, not both: a CID stands for all holders of its pin")
}

// scrub sends a request about the peer that the flags name, or the holders of the pin that the
// argument names, and shows how the scrubs are.
func (p *program) scrub(c *cli.Context, req api.ScrubRequest) (err error) {
	if req.Peer, err = peerFlag(c); err != nil {
		return err
	}
	var of api.Cid
	if c.Args().Present() {
		if c.IsSet("peer") {
			return cidAndPeer()
		}
		if of, err = cidArg(c); err != nil {
			return err
		}
	}
	return p.watch(c, func(to *show.Screen) error {
		all, err := p.scrubs(c.Context, req, of)
		if err != nil {
			return err
		}
		return show.One(to, all, show.Scrubs)
	})
}

// scrubs sends a request to the holders of a pin, or as it is if there is no CID. A holder that
// fails is shown so; it is an error if all do.
func (p *program) scrubs(ctx context.Context, req api.ScrubRequest, of api.Cid) (all []api.Scrub, err error) {
	var pin api.Pin
	if of.Defined() {
		if pin, err = p.cluster.Allocation(ctx, of); err != nil {
			return nil, err
		}
	}
	if len(pin.Allocations) == 0 { // of a pin: every peer holds it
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
