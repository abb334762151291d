package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func workersCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "workers",
		Usage: "Show the peers' background jobs and their errors",
		Description: "A worker is failing if its last round failed; it tries again by itself. Its last error stays listed until the peer " +
			"restarts. Some workers run only when they have work, so an old last success is not a fault.\n\n" +
			"The command needs the scope admin, and no leader. A peer that does not answer is listed as unknown. " +
			"The exit code does not depend on the states; use 'cluster-ctl health check' for a verdict.",
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "peer", Usage: "list `PEER` only, given by name or ID (default: all peers)"},
			p.localFlag("list only the contacted peer"),
			&cli.BoolFlag{Name: "failing", Usage: "list only failing workers, and peers that do not answer"},
		}, watchFlags()...),
		Action: p.listWorkers,
	})
}

func (p *program) listWorkers(c *cli.Context) error {
	if c.Bool("local") && c.IsSet("peer") {
		return usagef("--peer and --local each select one peer; give only one of them")
	}
	of, err := p.peerFlag(c)
	if err != nil {
		return err
	}
	return p.watch(c, func(to *show.Screen) (err error) {
		var peers []api.PeerWorkers
		if c.Bool("local") {
			peers, err = p.cluster.LocalWorkers(c.Context)
		} else {
			peers, err = p.cluster.Workers(c.Context, of)
		}
		if c.Bool("failing") {
			for i := range peers {
				peers[i].Workers = slices.DeleteFunc(peers[i].Workers, func(w api.Worker) bool { return w.State != api.WorkerFailing })
			}
		}
		return printWith(to, peers, err, show.Workers)
	})
}
