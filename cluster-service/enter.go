package main

import (
	"log/slog"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// enterFlags are those of `daemon --init`.
func enterFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "init", Usage: "if the folder is empty, first found or join the cluster that --founder and --join say", EnvVars: []string{"CLUSTER_INIT"}},
		&cli.StringFlag{Name: "founder", Usage: "`NAME` of the peer that founds the cluster when there is none; the others wait for it", EnvVars: []string{"CLUSTER_FOUNDER"}},
		&cli.StringSliceFlag{Name: "join", Usage: "`ADDRESSES` of the cluster's peers, such as /dns4/peer0/tcp/9096; may be repeated. A peer that has a cluster tries them, too, while it misses members", EnvVars: []string{"CLUSTER_JOIN"}},
	}
}

// joinAddresses are those of --join, each of which may be several with commas, as they are in
// CLUSTER_JOIN.
func joinAddresses(c *cli.Context) (all []string) {
	for _, text := range c.StringSlice("join") {
		for addr := range strings.SplitSeq(text, ",") {
			if addr = strings.TrimSpace(addr); addr != "" {
				all = append(all, addr)
			}
		}
	}
	return all
}

// folder returns the files of the peer; with --init it makes them first. The
// secret is nil without --init.
func (p program) folder(c *cli.Context, cfg config.Config, logger *slog.Logger) (datadir.Folder, *join.Secret, error) {
	dir := c.String("dir")
	if !c.Bool("init") {
		loaded, err := datadir.Load(dir)
		return loaded, nil, err
	}
	secret, err := p.deploymentSecret()
	if err != nil {
		return datadir.Folder{}, nil, err
	}
	deployment := join.Deployment{Secret: secret, Founder: c.String("founder"), Join: joinAddresses(c)}
	entered, err := join.Enter(c.Context, dir, deployment, cfg, apiVersion(), logger)
	return entered, &secret, err
}
