package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func joinCommand(p program) *cli.Command {
	return &cli.Command{
		Name:      "join",
		Usage:     "Create a peer and join it to an existing cluster",
		ArgsUsage: "TOKEN",
		Description: "Get TOKEN by running 'cluster-service token create' on a peer of the cluster; - reads it from standard input. " +
			"Afterwards start the peer with 'cluster-service daemon'.\n\n" +
			"Both machines must be able to reach each other's cluster.listen address (port 9096), which is loopback by default.\n\n" +
			"Example:\n  export CLUSTER_CLUSTER_LISTEN=/ip4/0.0.0.0/tcp/9096\n  cluster-service join TOKEN",
		Flags: newPeerFlags(dirFlag(), setFlag()),
		Action: func(c *cli.Context) error {
			if c.NArg() != 1 {
				return errors.New("expected one join token; run 'cluster-service token create' on a peer of the cluster to get one")
			}
			text := c.Args().First()
			if text == "-" {
				data, err := io.ReadAll(io.LimitReader(p.in, 1<<20))
				if err != nil {
					return fmt.Errorf("read token: %w", err)
				}
				text = string(data)
			}
			token, err := join.ParseToken(strings.TrimSpace(text))
			if err != nil {
				return err
			}
			return p.join(c, token)
		},
	}
}

func (p program) join(c *cli.Context, token join.Token) error {
	dir := c.String("dir")
	if err := datadir.MayJoin(dir); err != nil {
		return err
	}
	migrated, err := p.migrate(c)
	if err != nil {
		return err
	}
	identity, err := datadir.EnsureIdentity(dir)
	if err != nil {
		return err
	}
	if err := writeSettings(c, migrated.Settings); err != nil {
		return err
	}
	if err := p.printMigration(c, migrated); err != nil {
		return err
	}
	settings, err := p.settings(c)
	if err != nil {
		return err
	}
	if err := join.ByToken(c.Context, dir, token, identity, settings.Config, apiVersion()); err != nil {
		return err
	}
	p.warnSmallDisks(c, settings.Config)
	fmt.Fprintf(p.out, "peer %s admitted to cluster %s\n\nStart it with: cluster-service daemon%s\n", identity.ID, token.ClusterID, dirHint(c))
	return nil
}
