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
	return group("repair", "Inspect the automatic repair of missing replicas", &cli.Command{
		Name:  "status",
		Usage: "Show which pins need new replicas, the repair rate, and what blocks repair",
		Description: "Repair is always on, limited by the settings repair.pins_per_second and repair.bytes_per_second.\n\n" +
			"Any peer forwards this request to the leader. The counters cover what that peer has moved since it started. " +
			"Time estimates are based on the last minute and the mean pin size.",
		Action: func(c *cli.Context) error {
			repair, err := p.cluster.Repair(c.Context)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, repair, show.Repair)
		},
	})
}

func maintenanceCommand(p *program) *cli.Command {
	of := &cli.StringFlag{Name: "peer", Usage: "apply to the peer `PEER-ID` only (default: all peers)"}
	return group("maintenance", "Pause repair during planned downtime",
		&cli.Command{
			Name:  "on",
			Usage: "Put one peer or the whole cluster into maintenance mode",
			Description: "With --peer, the peer's pins are not reallocated while it is down, and new pins go to other peers if there are " +
				"enough. Without --peer, a pin is moved only if it has fewer replicas on live peers than its minimum.\n\n" +
				"New pins are still accepted. If another peer is lost, its pins are repaired as usual, and immediately if they are " +
				"below their minimum without the replicas of the peer in maintenance.\n\n" +
				"Maintenance ends automatically after --for. Run the command again to change the end time.\n\n" +
				"Example:\n  cluster-ctl maintenance on --peer PEER-ID --for 2h",
			Flags: []cli.Flag{of, &cli.DurationFlag{Name: "for", Usage: "end maintenance after `DURATION`, at most one week", Value: api.DefaultMaintenance}},
			Action: func(c *cli.Context) error {
				return p.maintain(c, api.MaintenanceRequest{Begin: true, For: c.Duration("for")})
			},
		},
		&cli.Command{
			Name:   "off",
			Usage:  "End maintenance mode now",
			Flags:  []cli.Flag{of},
			Action: func(c *cli.Context) error { return p.maintain(c, api.MaintenanceRequest{End: true}) },
		},
		&cli.Command{
			Name:        "status",
			Usage:       "List active and recently expired maintenance",
			Description: "Expired maintenance is listed for one day, and for as long as its peer stays down.",
			Action:      func(c *cli.Context) error { return p.maintain(c, api.MaintenanceRequest{}) },
		})
}

// maintain sends req for the peer named by --peer and prints the resulting maintenance list.
func (p *program) maintain(c *cli.Context, req api.MaintenanceRequest) error {
	var err error
	if req.Peer, err = peerFlag(c); err != nil {
		return err
	}
	if req.Begin && req.For <= 0 {
		return usagef("invalid --for %s; use a positive duration such as 2h", req.For)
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
			rebalance, err := p.cluster.Rebalance(c.Context, req)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, rebalance, show.Rebalance)
		}}
	}
	return group("rebalance", "Move pins from fuller peers to emptier ones",
		one("plan", "Show what a rebalance would move and how full each peer would be",
			"Changes nothing. New pins already prefer emptier peers, so a rebalance is mainly useful after adding peers or "+
				"replacing disks. Larger pins are chosen first, so that as few pins as possible move.", api.RebalanceRequest{Plan: true}),
		one("start", "Start a rebalance",
			"A peer keeps its replica until the new one is complete. Moves are limited by repair.pins_per_second and "+
				"repair.bytes_per_second, and under-replicated pins take priority. The rebalance survives restarts and stops when "+
				"it is done. Set repair.rebalance_above to start one automatically.", api.RebalanceRequest{Begin: true}),
		one("status", "Show the progress of the rebalance", "", api.RebalanceRequest{}),
		one("cancel", "Cancel the rebalance; pins that have moved are not moved back", "", api.RebalanceRequest{Cancel: true}))
}

// peerFlag parses --peer. It returns "" if the flag is not set.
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
		Usage: "Show storage usage, in total and per peer",
		Description: "SIZE counts a block that several pins share once for each pin. Within a pin, a raw leaf counts once per link to it " +
			"(consecutive links count as one) and any other block counts once. Pins that are not complete yet are not counted. " +
			"ON DISK counts each block once and includes unpinned blocks.\n\n" +
			"Totals for all pins return immediately and are a few seconds old. With a filter the peers are queried, which takes " +
			"longer.\n\nExample:\n  cluster-ctl usage --name-prefix backups/",
		Flags: slices.DeleteFunc(filterFlags(), func(f cli.Flag) bool { return slices.Contains([]string{"after", "limit", "count"}, f.Names()[0]) }),
		Action: func(c *cli.Context) error {
			filter, err := parseFilter(c)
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
		Usage:     "Get a verifiable storage proof from the holders of a pin",
		ArgsUsage: "CID",
		Description: "Writes a JSON report to stdout, regardless of --enc, and a summary to stderr.\n\n" +
			"A nonce selects the blocks on four paths through the DAG. Each holder signs a hash of these blocks, the nonce and " +
			"its peer ID. The report can be verified without the cluster or the content. If you do not trust the cluster, choose " +
			"the nonce yourself.\n\n" +
			"The exit code is 1 unless every holder proves the pin. A holder that fails rechecks its replica.\n\n" +
			"Examples:\n  cluster-ctl proof CID > proof.json\n  cluster-ctl proof verify proof.json",
		Flags:       []cli.Flag{&cli.StringFlag{Name: "nonce", Usage: "unpredictable `TEXT` of 8 to 256 bytes that selects the blocks", DefaultText: "generated by the peer"}},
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
			return requireAllProven(proven)
		},
	}
}

// maxProof limits the size of a report: 8 MiB of blocks plus one more block, encoded as JSON.
const maxProof = 64 << 20

func proofVerifyCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "Verify a report of 'cluster-ctl proof' offline",
		ArgsUsage: "FILE",
		Description: "Shows which peers had the content, and when according to their own clocks. FILE can be - for standard input.\n\n" +
			"Pass the CID and nonce that you requested, or compare them with the output. Also compare the peer IDs, which are " +
			"derived from the signing keys, with those you expect. The sizes that peers report are not verified.\n\n" +
			"The exit code is 1 unless every peer in the report proved the pin.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "cid", Usage: "reject the report unless it covers the entire DAG of `CID`"},
			&cli.StringFlag{Name: "nonce", Usage: "reject the report unless its nonce is `TEXT`"},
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
				return fmt.Errorf("%s is not a report of 'cluster-ctl proof': %w", name, err)
			}
			proven, err := proof.Verify(report)
			if err != nil {
				return usagef("%s is not a valid proof: %v", name, err) // a local error: exit code 1, not 2
			}
			if err := checkProofSubject(c, proven); err != nil {
				return err
			}
			if err := show.One(&p.Screen, proven, show.Proven); err != nil {
				return err
			}
			return requireAllProven(proven)
		},
	}
}

// checkProofSubject rejects a valid report whose CID or nonce differs from the flags.
func checkProofSubject(c *cli.Context, proven []api.Proven) error {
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
			return fmt.Errorf("the report is for %s, not for %s", one.Cid, of)
		case of.Defined() && one.Partly != "":
			return fmt.Errorf("the report covers only part of %s: %s", of, one.Partly)
		case c.IsSet("nonce") && one.Nonce != c.String("nonce"):
			return fmt.Errorf("the report has the nonce %q, not %q", one.Nonce, c.String("nonce"))
		}
	}
	return nil
}

// requireAllProven returns an error unless there is a holder and every holder proved the pin.
func requireAllProven(proven []api.Proven) error {
	succeeded := 0
	for _, one := range proven {
		if one.Error == "" {
			succeeded++
		}
	}
	if succeeded < len(proven) || succeeded == 0 {
		return fmt.Errorf("%d of %d peers proved that they have the pin", succeeded, len(proven))
	}
	return nil
}

func policyCommand(p *program) *cli.Command {
	from := []cli.Flag{&cli.StringFlag{Name: "from", Usage: "also update pins that have exactly these replication factors, even if set explicitly: `MIN:MAX`, or one number for both"}}
	one := func(name, usage, description string, flags []cli.Flag, req api.PolicyRequest, text func(io.Writer, api.PolicyChange)) *cli.Command {
		return &cli.Command{Name: name, Usage: usage, Description: description, Flags: flags, Action: func(c *cli.Context) error {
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
	return group("policy", "Apply the default replication settings to existing pins",
		one("diff", "Show which pins 'policy apply' would change and what each peer would gain or lose",
			"Changes nothing. The defaults are the leader's settings replication.min, replication.max, allocator.require, "+
				"allocator.avoid and allocator.spread_by, so set them to the same values on all peers.\n\n"+
				"A pin keeps replication factors and tags that were set explicitly. Imported pins, and pins from versions that did "+
				"not record this, count as explicit; use --from to include them.",
			from, api.PolicyRequest{Diff: true}, show.PolicyDiff),
		one("apply", "Start updating existing pins to the current defaults",
			"A pin gets its new replicas before it loses old ones. Changes are limited by repair.pins_per_second and "+
				"repair.bytes_per_second, and under-replicated pins take priority. The operation survives restarts and ends when "+
				"all pins are updated. Run 'cluster-ctl policy diff' first.",
			from, api.PolicyRequest{Begin: true}, show.PolicyStatus),
		one("status", "Show the defaults and the progress of 'policy apply'", "", nil, api.PolicyRequest{}, show.PolicyStatus),
		one("cancel", "Cancel 'policy apply'; pins that were updated stay updated", "", nil, api.PolicyRequest{Cancel: true}, show.PolicyStatus))
}

// parseFactors parses replication factors written as MIN:MAX or as one number.
func parseFactors(text string) (lo, hi int, err error) {
	first, second, two := strings.Cut(text, ":")
	if !two {
		second = first
	}
	lo, errLo := strconv.Atoi(first)
	hi, errHi := strconv.Atoi(second)
	if errLo != nil || errHi != nil || lo == 0 || hi == 0 || api.ValidateFactors(lo, hi) != nil {
		return 0, 0, usagef("invalid --from %q; use replication factors such as 2:3, or -1 for a replica on every peer", text)
	}
	return lo, hi, nil
}
