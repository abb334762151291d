package main

import (
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

func namespaceSuspendCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "suspend",
		Usage:     "Refuse the credentials of a namespace, and keep its content",
		ArgsUsage: "NAME",
		Description: "Every peer refuses its tokens, upload URLs and download links, and its follows take no new content. " +
			"Administrators can still work in it, and a public gateway still serves its content. With --sites-offline, gateways " +
			"also refuse its IPNS names and domains.\n\n" +
			"Example:\n  cluster-ctl namespace suspend acme --reason 'invoice 17 is unpaid'",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "reason", Usage: "show `TEXT` to the holders of its tokens (required)"},
			&cli.BoolFlag{Name: "sites-offline", Usage: "also take its sites offline, until 'cluster-ctl namespace resume'"},
		},
		Action: func(c *cli.Context) error {
			name, err := namespaceArg(c)
			if err != nil {
				return err
			}
			if err := api.ValidateSuspensionReason(c.String("reason")); err != nil {
				return usagef("--reason: %v", err)
			}
			if c.Bool("sites-offline") {
				return p.suspendSites(c, name)
			}
			return p.printNamespace(p.cluster.SuspendNamespace(c.Context, name, c.String("reason")))
		},
	}
}

func (p *program) suspendSites(c *cli.Context, name string) error {
	err := p.printNamespace(p.cluster.SuspendSites(c.Context, name, c.String("reason")))
	if err == nil && !p.JSON {
		p.Notef("its own IPNS names, and domains that point to them, are offline. Other sites that it follows may stay online: "+
			"check those in 'cluster-ctl --namespace %s follow ls', and block one with 'cluster-ctl deny add --reason TEXT DOMAIN'", name)
	}
	return err
}

func namespaceResumeCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "resume",
		Usage:       "End the suspension of a namespace",
		ArgsUsage:   "NAME",
		Description: "Its credentials work again, unless they have expired, and its sites are online.\n\nExample:\n  cluster-ctl namespace resume acme",
		Action: func(c *cli.Context) error {
			name, err := namespaceArg(c)
			if err != nil {
				return err
			}
			return p.printNamespace(p.cluster.ResumeNamespace(c.Context, name))
		},
	}
}
