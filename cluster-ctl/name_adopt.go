package main

import (
	"cmp"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func nameAdoptCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "adopt",
		Usage:     "Move an IPNS key from a peer's IPFS node to the cluster",
		ArgsUsage: "KEY",
		Description: "The name keeps its target and TTL, and the node deletes the key. If the command is interrupted, run it again. " +
			"Needs the scope admin. Tokens that publish the name then need the scope name.\n\n" +
			"Example:\n  cluster-ctl name adopt --peer peer1 dist-releases",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "peer", Usage: "take the key from `PEER` (required)"},
			&cli.StringFlag{Name: "label", Usage: "call the name `LABEL` instead of KEY"},
		},
		Action: func(c *cli.Context) error {
			key, err := oneArg(c, "key")
			if err != nil {
				return err
			}
			if key == "self" {
				return usagef("the key self is the node's identity and cannot move; create a name with 'cluster-ctl name create'")
			}
			request := api.NameAdoption{Key: key, Label: cmp.Or(c.String("label"), key)}
			if err := api.ValidateNameLabel(request.Label); err != nil {
				return usagef("%v; --label sets another", err)
			}
			if request.Peer, err = p.peerFlag(c); err != nil {
				return err
			}
			if request.Peer == "" {
				return usagef("--peer is missing; name the peer whose IPFS node has the key")
			}
			name, err := p.cluster.AdoptName(c.Context, request)
			return printResult(&p.Screen, name, err, func(w io.Writer, n api.OwnedName) {
				fmt.Fprintf(w, "the cluster owns %s as %s\n", show.Name(n.Name), show.Name(n.Label))
			})
		},
	}
}
