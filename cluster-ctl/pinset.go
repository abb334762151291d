package main

import (
	"cmp"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func pinsetCommand(p *program) *cli.Command {
	return group("pinset", "Share a list of pins for other clusters to follow",
		pinsetPublishCommand(p), pinsetLsCommand(p), pinsetRekeyCommand(p), pinsetUnpublishCommand(p))
}

func pinsetPublishCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "publish",
		Usage: "Make the CIDs and names of a namespace's pins public under an IPNS name",
		Description: "Anyone who learns the IPNS name can list the CID, name, size and mode of every present and future pin of the " +
			"namespace, and so read its content. Metadata is not published. The cluster keeps the list current; a pin appears once it " +
			"is complete. Needs --namespace or --yes, the scope admin, and the setting ipfs.public to reach other clusters.\n\n" +
			"Example:\n  cluster-ctl pinset publish --namespace datasets",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "without --namespace, confirm that the default namespace is published"},
			&cli.BoolFlag{Name: "quieter", Aliases: []string{"Q"}, Usage: "print only the IPNS name"},
		},
		Action: func(c *cli.Context) error {
			if c.String("namespace") == "" && !c.Bool("yes") {
				return usagef("this would make the CIDs and names of all pins in the default namespace public; " +
					"choose what to publish with --namespace, or add --yes to confirm")
			}
			publication, err := p.cluster.In(cmp.Or(c.String("namespace"), api.DefaultNamespace)).PublishPinset(c.Context)
			return p.printPublication(c, publication, err)
		},
	}
}

func (p *program) printPublication(c *cli.Context, publication api.Publication, err error) error {
	if err == nil {
		p.warnOfDerivedKey(publication)
	}
	if c.Bool("quieter") {
		return printResult(&p.Screen, publication, err, func(w io.Writer, pub api.Publication) { fmt.Fprintln(w, show.Name(pub.Name)) })
	}
	return printResult(&p.Screen, publication, err, show.NewPublication)
}

func (p *program) warnOfDerivedKey(publication api.Publication) {
	if !publication.RandomKey {
		p.Notef("warning: anyone who has had a join token can sign for %s; once all peers are upgraded, move to a random key with "+
			"'cluster-ctl pinset rekey --namespace %s'", show.Name(publication.Name), show.Name(publication.Namespace))
	}
}

func pinsetRekeyCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "rekey",
		Usage: "Move a published pinset to a new IPNS name with a random key",
		Description: "Use it if the key is derived from the cluster secret, has leaked, or is lost. The old key is deleted. " +
			"Followers keep the last version until they follow the new name.\n\nExample:\n  cluster-ctl pinset rekey --namespace datasets --yes",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "confirm that the old name ends (required)"},
			&cli.BoolFlag{Name: "quieter", Aliases: []string{"Q"}, Usage: "print only the IPNS name"},
		},
		Action: func(c *cli.Context) error {
			if !c.Bool("yes") {
				return usagef("the present name would end, and its followers would get no more updates; add --yes to confirm")
			}
			publication, err := p.cluster.RekeyPinset(c.Context)
			return p.printPublication(c, publication, err)
		},
	}
}

func pinsetLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "ls",
		Usage:       "Show the published pinset of a namespace",
		Description: "Example:\n  cluster-ctl pinset ls --all-namespaces",
		Flags:       []cli.Flag{allNamespacesFlag("list those of all namespaces; needs the scope admin")},
		Action: func(c *cli.Context) error {
			if _, err := p.applyAllNamespaces(c); err != nil {
				return err
			}
			return show.List(&p.Screen, func(yield func(api.Publication, error) bool) {
				for publication, err := range p.cluster.Publications(c.Context) {
					if err == nil {
						p.warnOfDerivedKey(publication)
					}
					if !yield(publication, err) {
						return
					}
				}
			}, show.Publications())
		},
	})
}

func pinsetUnpublishCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "unpublish",
		Usage: "Stop publishing a namespace's pins",
		Description: "The pins stay. Followers keep the last version, and what was published stays known. Publishing again uses the " +
			"same IPNS name.\n\nExample:\n  cluster-ctl pinset unpublish --namespace datasets",
		Action: func(c *cli.Context) error {
			err := p.cluster.UnpublishPinset(c.Context)
			return printResult(&p.Screen, map[string]bool{"published": false}, err, func(w io.Writer, _ map[string]bool) {
				fmt.Fprintln(w, "the pinset is no longer published; followers keep the last version")
			})
		},
	}
}
