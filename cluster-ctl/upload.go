package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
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
			created, err := p.cluster.CreateUploadURL(c.Context, params, c.Duration("expiry"))
			return printResult(&p.Screen, created, err, func(w io.Writer, u api.UploadURL) { fmt.Fprintln(w, u.URL) })
		},
	})
}
