package main

import (
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func repairCommand(p *program) *cli.Command {
	return group("repair", "Inspect the automatic repair of missing replicas", p.withCSV(&cli.Command{
		Name:  "status",
		Usage: "Show how many pins need new replicas, the repair rate, and what blocks repair",
		Description: "Repair is always on, limited by the settings repair.pins_per_second and repair.bytes_per_second.\n\n" +
			"Any peer forwards this request to the leader. The counters cover what the leader has moved since its process started. " +
			"Time estimates are based on the last minute and the mean pin size.",
		Action: func(c *cli.Context) error {
			repair, err := p.cluster.Repair(c.Context)
			return printWith(&p.Screen, repair, err, show.RepairReport)
		},
	}))
}

func maintenanceCommand(p *program) *cli.Command {
	of := &cli.StringFlag{Name: "peer", Usage: "apply to `PEER`, a name or ID (default: the cluster as a whole)"}
	return group("maintenance", "Pause repair during planned downtime",
		&cli.Command{
			Name:  "on",
			Usage: "Put one peer or the whole cluster into maintenance mode",
			Description: "With --peer, the peer's pins are not reallocated while it is down, and new pins go to other peers if there are " +
				"enough. If another peer is lost, its pins are repaired as usual, and immediately if they are below their minimum " +
				"without the replicas of the peer in maintenance.\n\n" +
				"Without --peer, a pin is moved only if it has fewer replicas on live peers than its minimum. Drains, rebalances and " +
				"'policy apply' wait.\n\n" +
				"New pins are still accepted. Maintenance ends automatically after --for. Run the command again to change the end time.\n\n" +
				"Example:\n  cluster-ctl maintenance on --peer PEER --for 2h",
			Flags: []cli.Flag{of, &cli.DurationFlag{Name: "for",
				Usage: "end maintenance after `DURATION`, at most one week", Value: api.DefaultMaintenance}},
			Action: func(c *cli.Context) error {
				return p.maintain(c, api.MaintenanceRequest{Begin: true, For: c.Duration("for")})
			},
		},
		&cli.Command{
			Name:   "off",
			Usage:  "End the cluster-wide maintenance, or with --peer that of one peer",
			Flags:  []cli.Flag{of},
			Action: func(c *cli.Context) error { return p.maintain(c, api.MaintenanceRequest{End: true}) },
		},
		p.withCSV(&cli.Command{
			Name:        "status",
			Usage:       "List active and recently expired maintenance",
			Description: "Expired maintenance is listed for one day, and for as long as its peer stays down.",
			Action:      func(c *cli.Context) error { return p.maintain(c, api.MaintenanceRequest{}) },
		}))
}

// maintain sends req for the peer named by --peer and prints the resulting maintenance list.
func (p *program) maintain(c *cli.Context, req api.MaintenanceRequest) error {
	var err error
	if req.Peer, err = p.peerFlag(c); err != nil {
		return err
	}
	if req.Begin && req.For <= 0 {
		return usagef("invalid --for %s; use a positive duration such as 2h", req.For)
	}
	all, err := p.cluster.Maintain(c.Context, req)
	return printWith(&p.Screen, all, err, show.MaintenanceTable)
}

func rebalanceCommand(p *program) *cli.Command {
	one := func(name, usage, description string, req api.RebalanceRequest) *cli.Command {
		return &cli.Command{Name: name, Usage: usage, Description: description, Action: func(c *cli.Context) error {
			rebalance, err := p.cluster.Rebalance(c.Context, req)
			return printWith(&p.Screen, rebalance, err, show.RebalanceReport)
		}}
	}
	return group("rebalance", "Move pins from fuller peers to emptier ones",
		p.withCSV(one("plan", "Show what a rebalance would move and how full each peer would be",
			"Changes nothing. New pins already prefer emptier peers, so a rebalance is mainly useful after adding peers or "+
				"replacing disks. Larger pins are chosen first, so that as few pins as possible move.", api.RebalanceRequest{Plan: true})),
		one("start", "Start a rebalance",
			"A peer keeps its replica until the new one is complete. Moves are limited by repair.pins_per_second and "+
				"repair.bytes_per_second, and under-replicated pins take priority. The rebalance survives restarts and stops when "+
				"it is done. Set repair.rebalance_above to start one automatically.", api.RebalanceRequest{Begin: true}),
		p.withCSV(one("status", "Show the progress of the rebalance", "", api.RebalanceRequest{})),
		one("cancel", "Cancel the rebalance; pins that have moved are not moved back", "", api.RebalanceRequest{Cancel: true}))
}

func policyCommand(p *program) *cli.Command {
	from := []cli.Flag{&cli.StringFlag{Name: "from",
		Usage: "also update pins that have exactly these replication factors, even if set explicitly: `MIN:MAX`, or one number for both"}}
	one := func(name, usage, description string, flags []cli.Flag, req api.PolicyRequest) *cli.Command {
		return &cli.Command{Name: name, Usage: usage, Description: description, Flags: flags, Action: func(c *cli.Context) error {
			req := req
			if c.IsSet("from") {
				var err error
				if req.FromMin, req.FromMax, err = parseFactors(c.String("from")); err != nil {
					return err
				}
			}
			change, err := p.cluster.Policy(c.Context, req)
			if req.Diff {
				return printWith(&p.Screen, change, err, show.PolicyDiffReport)
			}
			return printResult(&p.Screen, change, err, show.PolicyStatus)
		}}
	}
	return group("policy", "Apply the default replication settings to existing pins",
		p.withCSV(one("diff", "Show how many pins 'policy apply' would change and what each peer would gain or lose",
			"Changes nothing. The defaults are the leader's settings replication.min, replication.max, allocator.require, "+
				"allocator.avoid and allocator.spread_by, so set them to the same values on all peers.\n\n"+
				"A pin keeps replication factors and tags that were set explicitly. Those that came from an export, or from a version "+
				"that did not record this, count as explicit. Use --from to update such replication factors too.",
			from, api.PolicyRequest{Diff: true})),
		one("apply", "Start applying the default replication and placement rules to existing pins",
			"A pin gets its new replicas before it loses old ones. Changes are limited by repair.pins_per_second and "+
				"repair.bytes_per_second, and under-replicated pins take priority. The operation survives restarts and ends when "+
				"all pins are updated. Run 'cluster-ctl policy diff' first.",
			from, api.PolicyRequest{Begin: true}),
		one("status", "Show the defaults and the progress of 'policy apply'", "", nil, api.PolicyRequest{}),
		one("cancel", "Cancel 'policy apply'; pins that were updated stay updated", "", nil, api.PolicyRequest{Cancel: true}))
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
