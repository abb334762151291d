package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func peersLsCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "ls",
		Usage: "list the peers of the cluster with their roles, states and space",
		Description: "FREE is what new replicas may take, USED what the IPFS repository takes, QUEUE how many pins\n" +
			"wait or are under way. With --wide also LATENCY: how long the asked peer waited for the answer,\n" +
			"SKEW: by how much the clock is ahead of the leader's, BEHIND: entries of the log that are missing.\n" +
			"'cluster-ctl id' and --enc json have the addresses.",
		Flags: append([]cli.Flag{&cli.BoolFlag{Name: "wide", Usage: "show more columns"}}, watchFlags()...),
		Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			return p.watch(c, func(to *show.Screen) error {
				if to.JSON || p.compat {
					return show.All(to, p.cluster.Peers(c.Context), show.ID)
				}
				var ids []api.ID
				for id, err := range p.cluster.Peers(c.Context) {
					if err != nil {
						return err
					}
					ids = append(ids, id)
				}
				return show.Peers(to.Out, ids, c.Bool("wide"))
			})
		},
	}
}

func peersRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "rm",
		Usage:     "remove a peer from the cluster",
		ArgsUsage: "PEER-ID",
		Description: "Its pins are given to other peers. The removed peer keeps its data but is no longer admitted.\n" +
			"Refused while it is up and has pins of which no other live peer has a whole copy yet: 'peers drain' gives them away.",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "force", Usage: "remove it even if pins are lost with it, or too few of the other voters are alive to decide anything afterwards"}},
		Action: func(c *cli.Context) error {
			id, err := onePeer(c)
			if err != nil {
				return err
			}
			return p.cluster.RemovePeer(c.Context, api.RemoveRequest{Peer: id, Force: c.Bool("force")})
		},
	}
}

// onePeer reads the one argument of a command, a peer ID.
func onePeer(c *cli.Context) (peer.ID, error) {
	text, err := oneArg(c, "peer ID")
	if err != nil {
		return "", err
	}
	id, err := api.DecodePeer(text)
	if err != nil {
		return "", usagef("%v", err)
	}
	return id, nil
}

func peersPromoteCommand(p *program) *cli.Command {
	return roleCommand(p, "promote", "give a peer a vote", api.RoleVoter,
		"The peer keeps the vote as long as it is fit for it: the wish is stored. Another loses its own when there would be too many or an even number.")
}

func peersDemoteCommand(p *program) *cli.Command {
	return roleCommand(p, "demote", "take a peer's vote: it replicates and serves, and does not vote", api.RoleLearner,
		"The peer is not given a vote again: the wish is stored. Refused when the other voters could decide nothing.")
}

func peersAutoCommand(p *program) *cli.Command {
	return roleCommand(p, "auto", "let the cluster decide whether a peer votes", api.RoleAuto,
		"Takes back what 'promote' or 'demote' wished.")
}

func roleCommand(p *program, name, usage string, role api.Role, description string) *cli.Command {
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: "PEER-ID", Description: description,
		Action: func(c *cli.Context) error {
			id, err := onePeer(c)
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
		Usage:       "make another voter the leader",
		ArgsUsage:   "PEER-ID",
		Description: "Useful before the machine of the leader goes down for a while. Writes wait for a moment.",
		Action: func(c *cli.Context) error {
			id, err := onePeer(c)
			if err != nil {
				return err
			}
			return p.cluster.TransferLeadership(c.Context, id)
		},
	}
}

const (
	drainInterval = time.Second
	// drainPatience is for how long no answer is no reason to give up: an election
	// takes some seconds, a restart of the peer that is asked more.
	drainPatience = time.Minute
	// drainStill is without how many pins moved who waits is told what holds them up.
	drainStill = 5 * time.Second
)

func peersDrainCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "drain",
		Usage:     "give all pins of a peer to others, so that it can be removed",
		ArgsUsage: "PEER-ID",
		Description: "The peer gets no new pins, and keeps each of its own until others have it whole. Then remove\n" +
			"it with 'peers rm', or have --rm do so. Repeat the command to see how far it is; it goes on without it, also after\n" +
			"restarts. Refused when pins would find no other place, or the other voters could decide nothing.\n" +
			"It warns of what it does not move: pins of the peer's IPFS node that the cluster does not keep, and IPNS keys.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "cancel", Usage: "let the peer keep what it still has, and get new pins again"},
			&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "return when the peer can be removed"},
			&cli.DurationFlag{Name: "wait-timeout", Aliases: []string{"wt"}, Usage: "how much `TIME` to wait (implies --wait; 0: for ever)"},
			&cli.BoolFlag{Name: "rm", Usage: "remove the peer from the cluster when others have all that it holds (implies --wait)"},
		},
		Action: func(c *cli.Context) error {
			id, err := onePeer(c)
			if err != nil {
				return err
			}
			cancel, timeout, remove := c.Bool("cancel"), c.Duration("wait-timeout"), c.Bool("rm")
			wait := c.Bool("wait") || c.IsSet("wait-timeout") || remove
			switch {
			case cancel && remove:
				return usagef("--cancel does not go with --rm: the peer stays")
			case cancel && wait:
				return usagef("--cancel does not go with --wait: it takes effect at once")
			case timeout < 0:
				return usagef("--wait-timeout %s is negative", timeout)
			}
			drain, err := p.cluster.Drain(c.Context, api.DrainRequest{Peer: id, Begin: !cancel, Cancel: cancel})
			warnings := drain.Warnings
			for _, text := range warnings {
				fmt.Fprintln(p.Err, "warning:", show.Sentence(text))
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

// awaitDrain returns when the peer can be removed. Errors: conflict, when the
// drain was cancelled; the time is over.
func (p *program) awaitDrain(ctx context.Context, drain api.Drain, timeout time.Duration) (api.Drain, error) {
	if timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		ctx = limited
	}
	total := drain.PinsLeft
	bar := p.Things("moved", int64(total))
	defer bar.Close()
	heard, still := time.Now(), standstill{since: time.Now()}
	for !drain.Done {
		select {
		case <-time.After(drainInterval):
		case <-ctx.Done():
			if timeout > 0 && ctx.Err() == context.DeadlineExceeded {
				var text strings.Builder
				fmt.Fprintf(&text, "%s is not drained yet: %s left; it goes on without you\n", drain.Peer, pinsAre(drain.PinsLeft))
				show.DrainProblems(&text, drain.Problems)
				return drain, &waitTimeoutError{strings.TrimSuffix(text.String(), "\n")}
			}
			return drain, ctx.Err()
		}
		now, err := p.cluster.Drain(ctx, api.DrainRequest{Peer: drain.Peer})
		switch code := api.CodeOf(err); {
		case ctx.Err() != nil: // told above
		case (code == api.CodeUnavailable || code == api.CodeNoLeader) && time.Since(heard) < drainPatience:
		case err != nil:
			return drain, err
		case !now.Draining:
			return now, api.Errorf(api.CodeConflict, "the drain of %s was cancelled", drain.Peer)
		default:
			if text := still.tell(drain.PinsLeft, now); text != "" {
				_ = bar.Aside(func() error { _, err := io.WriteString(p.Err, text); return err }) // it is no result
			}
			drain, heard = now, time.Now()
			bar.Set(int64(total - min(total, drain.PinsLeft)))
		}
	}
	return drain, nil
}

// standstill tells who waits for a drain what holds it up: soon, and then once a minute
// at most, for large pins take their time.
type standstill struct {
	since, told time.Time
	text        string // that was told last
}

func (s *standstill) tell(before uint64, now api.Drain) string {
	if now.PinsLeft != before {
		s.since = time.Now()
	}
	if time.Since(s.since) < drainStill || time.Since(s.told) < time.Minute || len(now.Problems) == 0 {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s left, and waited for:\n", pinsAre(now.PinsLeft))
	show.DrainProblems(&text, now.Problems)
	if text.String() == s.text {
		return ""
	}
	s.told, s.text = time.Now(), text.String()
	return s.text
}

func pinsAre(n uint64) string {
	return fmt.Sprintf("%d %s", n, english.PluralWord(int(n), "pin is", "pins are"))
}
