package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func uploadURLCommand(p *program) *cli.Command {
	return group("upload-url", "Create URLs that accept one upload without credentials", &cli.Command{
		Name:  "create",
		Usage: "Create a URL that adds content once, with the options given here",
		Description: "Prints the URL. Anyone who has it can POST one file to it, as a form or as the body, from any web page. With " +
			"--wrap-with-directory, the form can have several files. The URL stops working once an upload has begun, even if " +
			"that fails. It also stops when it expires, or when the token that created it expires or is revoked.\n\n" +
			"Example:\n  curl -F file=@photo.jpg \"$(cluster-ctl upload-url create --max-size 10MiB --name photo)\"",
		Flags: slices.Concat([]cli.Flag{
			&cli.DurationFlag{Name: "expiry", DefaultText: "15m", Usage: "the upload must begin within `DURATION`, at most 7d"},
			&cli.StringFlag{Name: "max-size", Usage: "accept at most `SIZE` of file content, such as 10MiB (default: the namespace's quota)"},
		}, pinFlags("mode", "max-size"), dagFlags()),
		Action: func(c *cli.Context) error {
			if c.NArg() > 0 {
				return usagef("%s takes no arguments; send the file to the URL that it prints", c.Command.HelpName)
			}
			if c.IsSet("expiry") && c.Duration("expiry") <= 0 {
				return usagef("--expiry must be positive, such as 1h")
			}
			params, err := p.dagParams(c)
			if err != nil {
				return err
			}
			p.warn(ops.AddWarning(params))
			created, err := p.cluster.CreateUploadURL(c.Context, params, c.Duration("expiry"))
			return printResult(&p.Screen, created, err, func(w io.Writer, u api.UploadURL) { fmt.Fprintln(w, u.URL) })
		},
	})
}

func uploadLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "ls",
		Usage: "List unfinished resumable uploads",
		Description: "Each reserves its size from the namespace's quota until it finishes, expires or is cancelled. Uploads on a peer " +
			"that does not respond are omitted with a warning, and reserve nothing.\n\nExample:\n  cluster-ctl upload ls --namespace acme",
		Flags: []cli.Flag{allNamespacesFlag("list the uploads of every namespace")},
		Action: func(c *cli.Context) error {
			if _, err := p.applyAllNamespaces(c); err != nil {
				return err
			}
			uploads, warning, err := p.cluster.ListUploads(c.Context)
			if err != nil {
				return err
			}
			p.warn(warning)
			return show.List(&p.Screen, show.Values(uploads...), show.UploadListing())
		},
	})
}

func uploadCancelCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "cancel",
		Usage:     "Discard a resumable upload and free its quota",
		ArgsUsage: "ID",
		Description: "ID is shown by 'cluster-ctl upload ls'. An administrator must name the upload's namespace.\n\n" +
			"Example:\n  cluster-ctl upload cancel --namespace acme ID",
		Action: func(c *cli.Context) error {
			id, err := oneArg(c, "upload ID")
			if err != nil {
				return err
			}
			err = p.cluster.CancelUpload(c.Context, client.UploadRef{ID: id})
			return printResult(&p.Screen, map[string]string{"cancelled": id}, err, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "cancelled upload %s\n", show.Name(id))
			})
		},
	}
}
