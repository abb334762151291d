package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/proof"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

func repairCommand(p *program) *cli.Command {
	return group("repair", "see how the cluster keeps each pin on as many peers as it should be", &cli.Command{
		Name:  "status",
		Usage: "show which pins wait for other holders, how fast they move, and what holds them up",
		Description: "Any peer can be asked; the one that leads answers. It counts what it moved itself since it\n" +
			"started. An estimate goes by the last minute, and by the mean size of a pin. Repair never has to\n" +
			"be started: it is always on, within repair.pins_per_second and repair.bytes_per_second.",
		Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			repair, err := p.cluster.Repair(c.Context)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, repair, show.Repair)
		},
	})
}

func maintenanceCommand(p *program) *cli.Command {
	of := &cli.StringFlag{Name: "peer", Usage: "of the peer `PEER-ID` alone; default: of all"}
	return group("maintenance", "keep pins where they are while a machine or the network is worked on",
		&cli.Command{
			Name:  "on",
			Usage: "move nothing away from a peer, or from any, for some time",
			Description: "With --peer the pins of that peer wait for it, however long it is away until the time is\n" +
				"over, and new pins go to others as far as these are enough. Without --peer no pin moves for\n" +
				"any reason but one: it has fewer copies on live peers than its minimum.\n" +
				"\n" +
				"Not held back: new pins; and when another peer is lost meanwhile, the pins that it held get\n" +
				"another holder as always, at once if they are below their minimum without the copies of the\n" +
				"peer in maintenance. It ends by itself. Repeat the command for another end.",
			Flags: []cli.Flag{of, &cli.DurationFlag{Name: "for", Usage: "end after `TIME`, at most a week", Value: api.DefaultMaintenance}},
			Action: func(c *cli.Context) error {
				return p.maintain(c, api.MaintenanceRequest{Begin: true, For: c.Duration("for")})
			},
		},
		&cli.Command{
			Name:   "off",
			Usage:  "end a maintenance now",
			Flags:  []cli.Flag{of},
			Action: func(c *cli.Context) error { return p.maintain(c, api.MaintenanceRequest{End: true}) },
		},
		&cli.Command{
			Name:        "status",
			Usage:       "list the maintenance that there is, and what may have been forgotten",
			Description: "What ended by itself is shown for a day, and as long as its peer is down.",
			Action:      func(c *cli.Context) error { return p.maintain(c, api.MaintenanceRequest{}) },
		})
}

// maintain sends a request about the peer that the flags name, and shows what there is.
func (p *program) maintain(c *cli.Context, req api.MaintenanceRequest) error {
	if err := noArgs(c); err != nil {
		return err
	}
	var err error
	if req.Peer, err = peerFlag(c); err != nil {
		return err
	}
	if req.Begin && req.For <= 0 {
		return usagef("--for %s: give a time, such as 2h", req.For)
	}
	all, err := p.cluster.Maintain(c.Context, req)
	if err != nil {
		return err
	}
	return show.One(&p.Screen, all, show.Maintenance)
}

func rebalanceCommand(p *program) *cli.Command {
	one := func(name, usage, description string, req api.RebalanceRequest) *cli.Command {
		return &cli.Command{Name: name, Usage: usage, Description: description, Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			rebalance, err := p.cluster.Rebalance(c.Context, req)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, rebalance, show.Rebalance)
		}}
	}
	return group("rebalance", "move pins from fuller peers to emptier ones",
		one("plan", "show what would move, and how full each peer would be",
			"Changes nothing. New pins go to emptier peers by themselves, so this is of use after new peers\n"+
				"have joined, or disks were replaced. As few pins as possible move: the larger ones.", api.RebalanceRequest{Plan: true}),
		one("start", "begin to move them",
			"A peer keeps its copy until the new one is whole. Moves keep to repair.pins_per_second and\n"+
				"repair.bytes_per_second, and pins in danger go first. It goes on after restarts, and ends by\n"+
				"itself. With repair.rebalance_above it also begins by itself.", api.RebalanceRequest{Begin: true}),
		one("status", "show how far it is", "", api.RebalanceRequest{}),
		one("cancel", "end it; what has moved stays where it is", "", api.RebalanceRequest{Cancel: true}))
}

// peerFlag reads the flag --peer; "": it is not given.
func peerFlag(c *cli.Context) (peer.ID, error) {
	text := c.String("peer")
	if text == "" {
		return "", nil
	}
	id, err := api.DecodePeer(text)
	if err != nil {
		return "", usagef("--peer: %v", err)
	}
	return id, nil
}

func usageCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "usage",
		Usage: "show how much the cluster keeps, in all and on each peer",
		Description: "A block that several pins need counts for each of them, as if each were alone. Within a pin\n" +
			"a raw leaf counts for each link to it, links in a row as one, and any other block once. ON DISK\n" +
			"has each block once, with all that is not pinned. What is not pinned yet does not count. Of all\n" +
			"pins it is known at once, some seconds old; of those that flags select, such as\n" +
			"--name-prefix backups/, the peers are asked, which takes its time.",
		Flags: slices.DeleteFunc(selectFlags(), func(f cli.Flag) bool { return slices.Contains([]string{"after", "limit", "count"}, f.Names()[0]) }),
		Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			filter, err := selection(c)
			if err != nil {
				return err
			}
			usage, err := p.cluster.Usage(c.Context, filter)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, usage, show.Usage)
		},
	}
}

func proofCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "proof",
		Usage:     "have the holders of a pin show that they have it, in a form that others can check",
		ArgsUsage: "CID",
		Description: "Writes a report in JSON, whatever --enc says, and a summary to standard error:\n\n" +
			"   cluster-ctl proof CID > proof.json\n" +
			"   cluster-ctl proof verify proof.json\n\n" +
			"A nonce chooses blocks on four ways through the content, and each holder signs a hash over them,\n" +
			"the nonce and its own ID. Who has the report needs neither the cluster nor the content to check\n" +
			"it. Whoever does not trust the cluster gives the nonce. The exit code is 1 unless all holders have\n" +
			"shown the pin; one that could not looks at it again.",
		Flags:       []cli.Flag{&cli.StringFlag{Name: "nonce", Usage: "a `TEXT` of 8 to 256 bytes that nobody could know", DefaultText: "the peer makes one"}},
		Subcommands: []*cli.Command{proofVerifyCommand(p)},
		Action: func(c *cli.Context) error {
			id, err := cidArg(c)
			if err != nil {
				return err
			}
			report, err := p.cluster.Prove(c.Context, api.Challenge{Cid: id, Nonce: c.String("nonce")})
			if err != nil {
				return err
			}
			encoder := json.NewEncoder(p.Out)
			encoder.SetIndent("", "  ")
			if err := encoder.Encode(report); err != nil {
				return err
			}
			proven, err := proof.Verify(report)
			if err != nil {
				return err
			}
			show.Proven(p.Err, proven)
			return allShown(proven)
		},
	}
}

// maxProof is the size of a report at most: 8 MiB of blocks as JSON has them, and one more
// block.
const maxProof = 64 << 20

func proofVerifyCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "check a report of 'cluster-ctl proof', without asking anybody",
		ArgsUsage: "FILE",
		Description: "FILE is - for standard input. Shows which peers had the content of the CID, and when by their\n" +
			"clocks. Give the CID and the nonce that you asked for, or compare them with what is shown, and\n" +
			"the IDs of the peers, which come from their keys, with those that you know. How much a peer says\n" +
			"that it keeps is its own word. The exit code is 1 unless all peers in the report have shown it.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "cid", Usage: "refuse a report that is not about `CID` and all that is below it"},
			&cli.StringFlag{Name: "nonce", Usage: "refuse a report whose blocks were not chosen by `TEXT`"},
		},
		Action: func(c *cli.Context) error {
			name, err := oneArg(c, "file")
			if err != nil {
				return err
			}
			in := p.in
			if name != "-" {
				file, err := cliutil.Open(name)
				if err != nil {
					return err
				}
				defer file.Close()
				in = file
			}
			var report api.Proof
			if err := json.NewDecoder(io.LimitReader(textfile.NewReader(in), maxProof)).Decode(&report); err != nil {
				return fmt.Errorf("%s is no report of 'cluster-ctl proof': %w", name, err)
			}
			proven, err := proof.Verify(report)
			if err != nil {
				return usagef("%s shows nothing: %v", name, err) // it is not what a peer answered
			}
			if err := asAsked(c, proven); err != nil {
				return err
			}
			if err := show.One(&p.Screen, proven, show.Proven); err != nil {
				return err
			}
			return allShown(proven)
		},
	}
}

// asAsked refuses a report that is true, but about something else than the flags say.
func asAsked(c *cli.Context, proven []api.Proven) error {
	var of api.Cid
	if c.IsSet("cid") {
		var err error
		if of, err = api.ParseCid(c.String("cid")); err != nil {
			return usagef("--cid: %v", err)
		}
	}
	for _, one := range proven {
		switch {
		case of.Defined() && !one.Cid.Equals(of.Cid):
			return fmt.Errorf("the report is about %s, not about %s", one.Cid, of)
		case of.Defined() && one.Partly != "":
			return fmt.Errorf("the report is about a part of %s: %s", of, one.Partly)
		case c.IsSet("nonce") && one.Nonce != c.String("nonce"):
			return fmt.Errorf("the blocks were chosen by the nonce %q, not by %q", one.Nonce, c.String("nonce"))
		}
	}
	return nil
}

// allShown is an error unless all holders have shown a pin.
func allShown(proven []api.Proven) error {
	shown := 0
	for _, one := range proven {
		if one.Error == "" {
			shown++
		}
	}
	if shown < len(proven) || shown == 0 {
		return fmt.Errorf("%d of %d peers have shown that they have it", shown, len(proven))
	}
	return nil
}

func policyCommand(p *program) *cli.Command {
	from := []cli.Flag{&cli.StringFlag{Name: "from", Usage: "pins with just these replication factors follow, too, whoever chose them: `MIN:MAX`, or one number for both"}}
	one := func(name, usage, description string, flags []cli.Flag, req api.PolicyRequest, text func(io.Writer, api.PolicyChange)) *cli.Command {
		return &cli.Command{Name: name, Usage: usage, Description: description, Flags: flags, Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			req := req
			if c.IsSet("from") {
				var err error
				if req.FromMin, req.FromMax, err = parseFactors(c.String("from")); err != nil {
					return err
				}
			}
			change, err := p.cluster.Policy(c.Context, req)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, change, text)
		}}
	}
	return group("policy", "have the pins that there are follow new defaults",
		one("diff", "show what would change, and what each peer would get",
			"Changes nothing. The defaults are the settings replication.min, replication.max,\n"+
				"allocator.require, allocator.avoid and allocator.spread_by of the peer that leads; give all peers\n"+
				"the same. A pin keeps the replication factors and tags that somebody named for it. Pins that\n"+
				"were imported, or made by a version that did not note it, count as such; --from takes them along.",
			from, api.PolicyRequest{Diff: true}, show.PolicyDiff),
		one("apply", "begin to change them",
			"A pin gets its new copies before it loses old ones. Changes keep to repair.pins_per_second and\n"+
				"repair.bytes_per_second, and pins in danger go first. It goes on after restarts, and ends when\n"+
				"all pins follow. Look at 'policy diff' first.",
			from, api.PolicyRequest{Begin: true}, show.PolicyStatus),
		one("status", "show the defaults, and how far the pins follow them", "", nil, api.PolicyRequest{}, show.PolicyStatus),
		one("cancel", "end it; what has changed stays as it is", "", nil, api.PolicyRequest{Cancel: true}, show.PolicyStatus))
}

// parseFactors reads the replication factors of a flag.
func parseFactors(text string) (lo, hi int, err error) {
	first, second, two := strings.Cut(text, ":")
	if !two {
		second = first
	}
	lo, errLo := strconv.Atoi(first)
	hi, errHi := strconv.Atoi(second)
	if errLo != nil || errHi != nil || lo == 0 || hi == 0 || api.ValidateFactors(lo, hi) != nil {
		return 0, 0, usagef("--from %q: give the replication factors that pins have, such as 2:3, or -1 for a replica on every peer", text)
	}
	return lo, hi, nil
}
