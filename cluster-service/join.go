package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func joinCommand(p program) *cli.Command {
	return &cli.Command{
		Name:      "join",
		Usage:     "Create a peer and join it to an existing cluster",
		ArgsUsage: "TOKEN",
		Description: "Get TOKEN by running 'cluster-service token create' on a peer of the cluster; - reads it from standard input. " +
			"Afterwards start the peer with 'cluster-service daemon'.\n\n" +
			"If the cluster is private, or its gateways require credentials, the new peer inherits that unless its own settings say otherwise.\n\n" +
			"Both machines must be able to reach each other's cluster.listen address (port 9096), which is loopback by default. " +
			"Settings from the environment or --set are not saved, so give them to the daemon too.\n\n" +
			"Example:\n  export CLUSTER_CLUSTER_LISTEN=/ip4/0.0.0.0/tcp/9096\n  cluster-service join TOKEN",
		Flags: newPeerFlags(dirFlag(), setFlag()),
		Action: func(c *cli.Context) error {
			if c.NArg() != 1 {
				return errors.New("expected one join token; run 'cluster-service token create' on a peer of the cluster to get one")
			}
			text := c.Args().First()
			if text == "-" {
				data, err := io.ReadAll(io.LimitReader(textfile.NewReader(p.in), 1<<20))
				if err != nil {
					return fmt.Errorf("read the join token from standard input: %w", err)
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
	joined, notes, err := p.settingsAfterJoin(c, settings.Config)
	if err != nil {
		notes = append(notes, "correct this before starting the peer: "+err.Error())
	}
	p.noteJoinedPublic(joined)
	for _, text := range notes {
		fmt.Fprintln(p.err, "note:", text)
	}
	if err := datadir.GuardRollback(dir, joined); err != nil {
		return err
	}
	p.warnSmallDisks(c, settings.Config)
	fmt.Fprintf(p.out, "peer %s admitted to cluster %s\n\nStart it with: cluster-service daemon%s\n", identity.ID, token.ClusterID, dirHint(c))
	return nil
}

// noteJoinedPublic is notePublic for a peer that does not know the cluster's routers yet.
func (p program) noteJoinedPublic(joined config.Effective) {
	settings := joined.Config
	own := slices.ContainsFunc(joined.Lines(), func(l config.Line) bool { return l.Key == "ipfs.delegated_routers" && l.Source != "default" })
	if own || !settings.IPFSPublic || settings.IPFSNode != "" {
		p.notePublic(settings)
		return
	}
	text := "the CIDs that it looks up are sent to the routers in the cluster's ipfs.delegated_routers, if that is set"
	if len(settings.IPFSDelegatedRouters) > 0 {
		text += ", and otherwise to " + strings.Join(settings.IPFSDelegatedRouters, " and ")
	}
	settings.IPFSDelegatedRouters = nil
	p.notePublic(settings)
	fmt.Fprintln(p.err, "note:", text)
}

// settingsAfterJoin loads the settings with what the peer has inherited, and returns notes about that.
func (p program) settingsAfterJoin(c *cli.Context, before config.Config) (config.Effective, []string, error) {
	after, err := p.settings(c)
	if err != nil {
		return after, nil, err
	}
	cluster, err := datadir.LoadInherited(c.String("dir"))
	return after, join.Notes(cluster, before, after.Config), err
}

func tokenCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "token",
		Usage: "Manage join tokens",
		Subcommands: []*cli.Command{{
			Name:  "create",
			Usage: "Create a single-use token that lets a new peer join the cluster",
			Description: "Run this on the machine of a running peer, then pass the token to 'cluster-service join' on the new machine. " +
				"Keep the token secret: anyone who has it can join once, until it expires.",
			Flags: []cli.Flag{
				dirFlag(),
				&cli.DurationFlag{Name: "ttl", Value: time.Hour, Usage: "the token expires after `DURATION`, at most 720h"},
				encFlag(),
			},
			Action: func(c *cli.Context) error {
				answer, err := admin.CreateToken(c.Context, c.String("dir"), c.Duration("ttl"))
				if err != nil {
					return err
				}
				if token, err := join.ParseToken(answer.Token); err == nil && token.Local() {
					fmt.Fprintln(p.err, "warning: the cluster listens only on loopback, so only a peer on this machine can join; "+
						"for other machines, check that this one has a network address, set cluster.listen (such as CLUSTER_CLUSTER_LISTEN=/ip4/0.0.0.0/tcp/9096), "+
						"restart the peer and create a new token")
				}
				if c.String("enc") == "json" {
					return json.NewEncoder(p.out).Encode(answer)
				}
				_, err = fmt.Fprintln(p.out, answer.Token)
				return err
			},
		}},
	}
}
