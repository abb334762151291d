package main

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

const diskArgsUsage = "PEER DIRECTORY"

func disksCommand(p *program) *cli.Command {
	return group("disks", "Show, retire and replace the disks on which peers store blocks",
		p.withCSV(&cli.Command{
			Name:  "ls",
			Usage: "Show the state and fill of each disk",
			Description: "Lists each peer's repository and the directories in its setting ipfs.disks. The command needs the scope admin, " +
				"and no leader. A peer that does not answer is listed as unknown.",
			Flags: append([]cli.Flag{
				&cli.StringFlag{Name: "peer", Usage: "list `PEER` only, given by name or ID (default: all peers)"}}, watchFlags()...),
			Action: p.listDisks,
		}),
		&cli.Command{
			Name:      "retire",
			Usage:     "Move the blocks of a disk to the peer's other disks, so that it can be taken out",
			ArgsUsage: diskArgsUsage,
			Description: "The peer keeps serving. The move runs in the background and survives restarts; the disk can be taken out once its " +
				"state is retired. Fails if the blocks do not fit on the other disks. 'cluster-ctl disks use' cancels it.\n\n" +
				"Example:\n  cluster-ctl disks retire --wait peer1 /mnt/a/holdfast",
			Flags: []cli.Flag{
				&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait until the disk can be taken out"},
				waitTimeoutFlag(),
				&cli.BoolFlag{Name: "force", Usage: "move nothing: stop using the disk at once and fetch its blocks from other peers; " +
					"content that no other peer has becomes unavailable"},
			},
			Action: p.retireDisk,
		},
		&cli.Command{
			Name:      "use",
			Usage:     "Take a replaced or retired disk into use, or cancel a retirement",
			ArgsUsage: diskArgsUsage,
			Description: "A peer never writes to a known directory that has lost its marker file, because its disk may just be unmounted. " +
				"Run this once the new disk is mounted. The directory must be in ipfs.disks, and hold nothing but packs.",
			Action: func(c *cli.Context) error {
				req, err := p.diskArgs(c)
				if err != nil {
					return err
				}
				req.Use = true
				peers, err := p.cluster.Disks(c.Context, req)
				return printWith(&p.Screen, peers, err, show.Disks)
			},
		})
}

func (p *program) listDisks(c *cli.Context) error {
	of, err := p.peerFlag(c)
	if err != nil {
		return err
	}
	return p.watch(c, func(to *show.Screen) error {
		peers, err := p.cluster.Disks(c.Context, api.DiskRequest{Peer: of})
		return printWith(to, peers, err, show.Disks)
	})
}

func (p *program) diskArgs(c *cli.Context) (req api.DiskRequest, err error) {
	if c.NArg() != 2 {
		return req, usagef("%s takes a peer and a directory, got %d arguments; 'cluster-ctl disks ls' lists them", c.Command.HelpName, c.NArg())
	}
	req.Path = path.Clean(c.Args().Get(1))
	req.Peer, err = p.resolvePeer(c.Context, c.Args().First())
	return req, err
}

func (p *program) retireDisk(c *cli.Context) error {
	timeout := c.Duration("wait-timeout")
	if timeout < 0 {
		return usagef("--wait-timeout %s is negative", timeout)
	}
	req, err := p.diskArgs(c)
	if err != nil {
		return err
	}
	req.Retire, req.Force = true, c.Bool("force")
	disk, err := p.diskAfter(c.Context, req)
	if err == nil && (c.Bool("wait") || c.IsSet("wait-timeout")) {
		disk, err = p.awaitRetirement(c.Context, api.DiskRequest{Peer: req.Peer, Path: req.Path}, disk, timeout)
	}
	return printResult(&p.Screen, disk, err, show.Retirement)
}

// diskAfter sends req and returns the disk at req.Path. A peer forgets an unlisted disk once it is retired.
func (p *program) diskAfter(ctx context.Context, req api.DiskRequest) (api.Disk, error) {
	peers, err := p.cluster.Disks(ctx, req)
	if err != nil {
		return api.Disk{}, err
	}
	if len(peers) == 0 || len(peers[0].Disks) == 0 {
		return api.Disk{}, api.Errorf(api.CodeUnavailable, "the peer's IPFS node is not open")
	}
	if i := slices.IndexFunc(peers[0].Disks, func(d api.Disk) bool { return d.Path == req.Path }); i >= 0 {
		return peers[0].Disks[i], nil
	}
	return api.Disk{Path: req.Path, State: api.DiskRetired}, nil
}

// awaitRetirement polls until a disk is no longer retiring, and fails unless it has been emptied.
func (p *program) awaitRetirement(ctx context.Context, list api.DiskRequest, disk api.Disk, timeout time.Duration) (api.Disk, error) {
	var expired <-chan time.Time
	if timeout > 0 {
		expired = time.After(timeout)
	}
	bar := p.Bytes("moved to the other disks", int64(max(disk.RetireBytes, 1)))
	defer bar.Close()
	for lastResponse := time.Now(); disk.State == api.DiskRetiring; {
		select {
		case <-time.After(drainInterval):
		case <-expired:
			return disk, &waitTimeoutError{fmt.Sprintf("%s is not retired yet: %s; it continues in the background", disk.Path, show.DiskProgress(disk))}
		case <-ctx.Done():
			return disk, ctx.Err()
		}
		now, err := p.diskAfter(ctx, list)
		if isTransient(err) && time.Since(lastResponse) < drainRetryTimeout {
			continue
		}
		if err != nil {
			return disk, err
		}
		if now.State == api.DiskRetiring && now.Detail != "" && now.Detail != disk.Detail {
			_ = bar.Aside(func() error { p.Notef("waiting: %s", show.Sentence(now.Detail)); return nil })
		}
		disk, lastResponse = now, time.Now()
		bar.Set(int64(disk.MovedBytes()))
	}
	if disk.State == api.DiskRetired || disk.Repository && disk.PackBytes == 0 {
		return disk, nil
	}
	return disk, api.Errorf(api.CodeConflict, "the retirement of %s was cancelled or interrupted: its state is %s; see 'cluster-ctl disks ls'",
		disk.Path, disk.State)
}
