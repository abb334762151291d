package main

import (
	"log/slog"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// autoInitFlags returns the flags of `daemon --init`.
func autoInitFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "init", Usage: "if the data directory is empty, first bootstrap or join the cluster given by --founder and --join", EnvVars: []string{"CLUSTER_INIT"}},
		&cli.StringFlag{Name: "founder", Usage: "`NAME` of the peer that bootstraps the cluster if none exists; the other peers wait for it", EnvVars: []string{"CLUSTER_FOUNDER"}},
		&cli.StringSliceFlag{Name: "join", Usage: "`ADDRESSES` of cluster peers, such as /dns4/peer0/tcp/9096; repeatable. " +
			"An existing peer also tries them while members are unreachable", EnvVars: []string{"CLUSTER_JOIN"}},
	}
}

// joinAddresses returns the addresses of --join. Each value may be a comma-separated list, as in
// CLUSTER_JOIN.
func joinAddresses(c *cli.Context) (all []string) {
	for _, text := range c.StringSlice("join") {
		all = append(all, syntax.List(text)...)
	}
	return all
}

// openDataDir loads the data directory, which --init first initializes if it is empty. The secret
// is nil without --init.
func (p program) openDataDir(c *cli.Context, cfg config.Config, logger *slog.Logger) (datadir.Folder, *join.Secret, error) {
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
