package main

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
)

func healthCommand(p program) *cli.Command {
	probe := func(c *cli.Context, check func(context.Context, string) error) error {
		ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
		defer cancel()
		return check(ctx, c.String("dir"))
	}
	flags := []cli.Flag{dirFlag(), &cli.DurationFlag{Name: "timeout", Value: 5 * time.Second, Usage: "wait at most `DURATION` for a response"}}
	ready := func(c *cli.Context) error { return probe(c, admin.CheckReady) }
	return &cli.Command{
		Name:  "health",
		Usage: "Check whether the local peer is running and can accept writes",
		Description: "Exits with 0 if the peer is ready. Otherwise prints the reason: the peer is starting, has no leader, was removed, " +
			"or its disk or IPFS node has failed. A restart rarely fixes these, so use 'health alive' for liveness probes.",
		Flags:  flags,
		Action: ready,
		Subcommands: []*cli.Command{
			{Name: "ready", Usage: "Exit with 0 if the peer can accept writes", Flags: flags, Action: ready},
			{Name: "serving", Usage: "Exit with 0 if the peer can accept writes, or if it can serve reads and no peer can accept writes",
				Description: "As a readiness probe, this keeps the gateway reachable while the cluster has no quorum.\n\n" +
					"Example:\n  cluster-service health serving --peers http://holdfast-peers:9094",
				Flags: append([]cli.Flag{&cli.StringSliceFlag{Name: "peers",
					Usage: "`URL` of the other peers' REST API; every address of its host is asked. Can be repeated"}}, flags...),
				Action: func(c *cli.Context) error {
					return probe(c, func(ctx context.Context, dir string) error {
						return admin.CheckServing(ctx, dir, c.StringSlice("peers"))
					})
				}},
			{Name: "alive", Usage: "Exit with 0 if the peer responds, even if it is starting or has no leader", Flags: flags,
				Action: func(c *cli.Context) error { return probe(c, admin.CheckAlive) }},
		},
	}
}
