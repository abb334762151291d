package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func peersLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "ls",
		Usage: "List the peers with their role, state and free space",
		Description: "FREE is the space available for new replicas, USED the size of the IPFS repository, and QUEUE the number of pins " +
			"that are queued or being fetched. A narrow terminal shows the start of each ID, which other commands accept.\n\n" +
			"--wide adds LATENCY (response time seen by the contacted peer), SKEW (how far the clock is ahead of the leader's), " +
			"BEHIND (missing log entries), VERSION and TAGS. For addresses, use --enc json or 'cluster-ctl id'.",
		Flags: append([]cli.Flag{&cli.BoolFlag{Name: "wide", Usage: "show more columns"}}, watchFlags()...),
		Action: func(c *cli.Context) error {
			return p.watch(c, func(to *show.Screen) error {
				if to.JSON || p.compat && !to.CSV {
					return show.All(to, p.cluster.Peers(c.Context), show.ID)
				}
				ids, err := collect(p.cluster.Peers(c.Context))
				if err != nil {
					return err
				}
				return show.PeerTable(to, ids, c.Bool("wide"))
			})
		},
	})
}

func peersRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "rm",
		Usage:     "Remove a peer from the cluster",
		ArgsUsage: peerArgsUsage,
		Description: "The peer's pins are reallocated to other peers. It keeps its data but can no longer connect to the cluster.\n\n" +
			"The command fails if the peer, up or down, may have the only complete replica of a pin, or the last copy of an IPNS key. " +
			"First move its pins with 'cluster-ctl peers drain', and its keys with 'cluster-ctl name adopt'.\n\n" +
			"It warns of what else only that peer has: its node's MFS tree and own pins, unfinished uploads, and the only " +
			"scheduled backups. Warnings do not stop the removal; see them first with --warnings-only.\n\n" + peerHelp,
		Flags: []cli.Flag{&cli.BoolFlag{Name: "force",
			Usage: "remove the peer even if this loses the last copy of pins or keys, or leaves too few live voters for a quorum"},
			&cli.BoolFlag{Name: "warnings-only", Usage: "print the warnings, and do not remove the peer"}},
		Action: func(c *cli.Context) error {
			id, err := p.peerArg(c)
			if err != nil {
				return err
			}
			if c.Bool("warnings-only") {
				p.warnOfUnused(c, "with --warnings-only", "force")
				warnings, err := p.cluster.RemovalWarnings(c.Context, id)
				return printResult(&p.Screen, warnings, err, func(w io.Writer, warnings []string) {
					if len(warnings) == 0 {
						p.Notef("no warnings; the peer was not removed")
					}
					for _, text := range warnings {
						fmt.Fprintln(w, show.Sentence(text))
					}
				})
			}
			return p.removePeer(c.Context, api.RemoveRequest{Peer: id, Force: c.Bool("force")})
		},
	}
}

// removalCheckTimeout exceeds the time for which a peer waits for the warnings of another.
const removalCheckTimeout = 8 * time.Second

// removePeer warns of what only the peer has, and removes it even if that check fails.
func (p *program) removePeer(ctx context.Context, req api.RemoveRequest) error {
	timeout := removalCheckTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/4)
	}
	check, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	warnings, unchecked := p.cluster.RemovalWarnings(check, req.Peer)
	for _, text := range warnings {
		p.Notef("warning: %s", show.Sentence(text))
	}
	err := p.cluster.RemovePeer(ctx, req)
	if err == nil && unchecked != nil {
		p.Notef("warning: the peer could not be checked for data that only it has (%s); keep its data directory", show.Sentence(unchecked.Error()))
	}
	if err == nil {
		p.Notef("The peer was removed. 'cluster-ctl repair status' shows the copying of its pins.")
	}
	return err
}

func peersPromoteCommand(p *program) *cli.Command {
	return roleCommand(p, "promote", "Make a peer a voter", api.RoleVoter,
		"The choice is stored: while the peer is healthy, it is preferred as a voter. The cluster limits the number of "+
			"voters and avoids an even number above two, so it may demote another voter, even one that you promoted. "+
			"Fails if the peer is a learner that is down or behind.")
}

func peersDemoteCommand(p *program) *cli.Command {
	return roleCommand(p, "demote", "Make a peer a learner, which stores and serves content but does not vote", api.RoleLearner,
		"The choice is stored: the peer is not promoted automatically. Fails if the remaining voters would have no quorum.")
}

func peersAutoCommand(p *program) *cli.Command {
	return roleCommand(p, "auto", "Let the cluster decide whether a peer votes", api.RoleAuto,
		"Clears the choice made with 'peers promote' or 'peers demote'.")
}

func roleCommand(p *program, name, usage string, role api.Role, description string) *cli.Command {
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: peerArgsUsage, Description: description + "\n\n" + peerHelp,
		Action: func(c *cli.Context) error {
			id, err := p.peerArg(c)
			if err != nil {
				return err
			}
			return p.cluster.SetRole(c.Context, api.RoleRequest{Peer: id, Role: role})
		},
	}
}

func peersTransferCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "transfer-leadership",
		Usage:       "Make another voter the leader",
		ArgsUsage:   peerArgsUsage,
		Description: "Use this before planned downtime of the leader's machine. Writes pause briefly.\n\n" + peerHelp,
		Action: func(c *cli.Context) error {
			id, err := p.peerArg(c)
			if err != nil {
				return err
			}
			return p.cluster.TransferLeadership(c.Context, id)
		},
	}
}

const (
	drainInterval = time.Second
	// drainRetryTimeout is how long --wait tolerates an unavailable cluster. It covers an election or a
	// restart of the contacted peer.
	drainRetryTimeout = time.Minute
	// drainStallDelay is how long a drain must make no progress before --wait prints what blocks it.
	drainStallDelay = 5 * time.Second
)

func peersDrainCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "drain",
		Usage:     "Move all pins off a peer so that it can be removed",
		ArgsUsage: peerArgsUsage,
		Description: "The peer gets no new pins and keeps each replica until other peers have a complete copy. Afterwards remove it with " +
			"'cluster-ctl peers rm', or use --rm. The drain runs in the background and survives restarts; run the command again " +
			"to see its progress.\n\n" +
			"Fails if the other peers cannot take the pins or the remaining voters would have no quorum. It moves only pins, " +
			"and warns of what else the peer has, as 'peers rm' does.\n\n" + peerHelp + "\n\n" +
			"Example:\n  cluster-ctl peers drain --rm PEER",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "cancel", Usage: "cancel the drain: the peer keeps its remaining pins and accepts new ones"},
			&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait until the peer can be removed"},
			waitTimeoutFlag(),
			&cli.BoolFlag{Name: "rm", Usage: "wait for the drain, then remove the peer; " +
				"if the command is interrupted, the drain continues but the peer stays a member"},
		},
		Action: func(c *cli.Context) error {
			id, err := p.peerArg(c)
			if err != nil {
				return err
			}
			cancel, timeout, remove := c.Bool("cancel"), c.Duration("wait-timeout"), c.Bool("rm")
			wait := c.Bool("wait") || c.IsSet("wait-timeout") || remove
			switch {
			case cancel && remove:
				return usagef("--cancel cannot be combined with --rm")
			case cancel && wait:
				return usagef("--cancel cannot be combined with --wait: it takes effect immediately")
			case timeout < 0:
				return usagef("--wait-timeout %s is negative", timeout)
			}
			drain, err := p.cluster.Drain(c.Context, api.DrainRequest{Peer: id, Begin: !cancel, Cancel: cancel})
			warnings := drain.Warnings
			for _, text := range warnings {
				p.Notef("warning: %s", show.Sentence(text))
			}
			if err == nil && wait {
				drain, err = p.awaitDrain(c.Context, drain, timeout)
				drain.Warnings = warnings
			}
			if err != nil {
				return err
			}
			if !remove {
				return show.One(&p.Screen, drain, show.Drain)
			}
			if err := p.cluster.RemovePeer(c.Context, api.RemoveRequest{Peer: id}); err != nil {
				return err
			}
			return show.One(&p.Screen, drain, show.Removed)
		},
	}
}

// awaitDrain polls until the peer can be removed. It returns a conflict error if the drain is
// cancelled, and a waitTimeoutError after timeout.
func (p *program) awaitDrain(ctx context.Context, drain api.Drain, timeout time.Duration) (api.Drain, error) {
	if timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		ctx = limited
	}
	total := drain.PinsLeft
	bar := p.Things("pins moved to other peers", int64(total))
	defer bar.Close()
	lastResponse, stall := time.Now(), stallReporter{since: time.Now()}
	for !drain.Done {
		select {
		case <-time.After(drainInterval):
		case <-ctx.Done():
			if timeout > 0 && ctx.Err() == context.DeadlineExceeded {
				var text strings.Builder
				fmt.Fprintf(&text, "%s is not drained yet: %s left; the drain continues in the background\n", drain.Peer, pinsAre(drain.PinsLeft))
				show.DrainProblems(&text, drain.Problems)
				return drain, &waitTimeoutError{strings.TrimSuffix(text.String(), "\n")}
			}
			return drain, ctx.Err()
		}
		now, err := p.cluster.Drain(ctx, api.DrainRequest{Peer: drain.Peer})
		switch code := api.CodeOf(err); {
		case ctx.Err() != nil: // handled by the select above
		case (code == api.CodeUnavailable || code == api.CodeNoLeader) && time.Since(lastResponse) < drainRetryTimeout:
		case err != nil:
			return drain, err
		case !now.Draining:
			return now, api.Errorf(api.CodeConflict, "the drain of %s was cancelled", drain.Peer)
		default:
			if text := stall.report(drain.PinsLeft, now); text != "" {
				_ = bar.Aside(func() error { _, err := io.WriteString(p.Err, show.Wrap(text, p.ErrWidth())); return err }) // progress output is best effort
			}
			drain, lastResponse = now, time.Now()
			bar.Set(int64(total - min(total, drain.PinsLeft)))
		}
	}
	return drain, nil
}

// stallReporter reports what blocks a drain: after drainStallDelay, then at most once a minute,
// because large pins are slow.
type stallReporter struct {
	since, reportedAt time.Time
	text              string // last report
}

func (s *stallReporter) report(before uint64, now api.Drain) string {
	if now.PinsLeft != before {
		s.since = time.Now()
	}
	if time.Since(s.since) < drainStallDelay || time.Since(s.reportedAt) < time.Minute || len(now.Problems) == 0 {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s left; waiting for:\n", pinsAre(now.PinsLeft))
	show.DrainProblems(&text, now.Problems)
	if text.String() == s.text {
		return ""
	}
	s.reportedAt, s.text = time.Now(), text.String()
	return s.text
}

func pinsAre(n uint64) string {
	return fmt.Sprintf("%d %s", n, english.PluralWord(int(n), "pin is", "pins are"))
}

func idCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "id",
		Usage: "Show the contacted peer's ID, addresses and IPFS node",
		Action: func(c *cli.Context) error {
			id, err := p.cluster.ID(c.Context)
			return printResult(&p.Screen, id, err, show.ID)
		},
	}
}

func versionCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "Show the peer's version (--version shows that of cluster-ctl)",
		Action: func(c *cli.Context) error {
			v, err := p.cluster.Version(c.Context)
			return printResult(&p.Screen, v, err, func(w io.Writer, v api.Version) { fmt.Fprintln(w, show.Version(v)) })
		},
	}
}
