package main

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func idCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "id",
		Usage: "Show the contacted peer's ID, addresses and IPFS node",
		Action: func(c *cli.Context) error {
			id, err := p.cluster.ID(c.Context)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, id, show.ID)
		},
	}
}

func versionCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "Show the contacted peer's version (--version shows that of cluster-ctl)",
		Action: func(c *cli.Context) error {
			v, err := p.cluster.Version(c.Context)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, v, func(w io.Writer, v api.Version) { fmt.Fprintln(w, show.Version(v)) })
		},
	}
}
