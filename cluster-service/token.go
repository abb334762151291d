package main

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/internal/admin"
	"github.com/holdfast-ipfs/holdfast/internal/join"
)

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
				if enc := c.String("enc"); enc != "text" && enc != "json" {
					return fmt.Errorf("invalid --enc %q; use text or json", enc)
				}
				answer, err := admin.AskToken(c.Context, c.String("dir"), c.Duration("ttl"))
				if err != nil {
					return err
				}
				if token, err := join.ParseToken(answer.Token); err == nil && token.Local() {
					fmt.Fprintln(p.err, "warning: the cluster listens only on loopback, so only a peer on this machine can join; "+
						"for other machines, set cluster.listen (such as CLUSTER_CLUSTER_LISTEN=/ip4/0.0.0.0/tcp/9096), "+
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
