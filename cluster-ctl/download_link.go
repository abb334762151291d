package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

func downloadLinkCommand(p *program) *cli.Command {
	return group("download-link", "Share a file or directory through a URL that expires",
		linkCreateCommand(p), linkLsCommand(p), p.withoutNamespace(linkRevokeCommand(p)))
}

func linkCreateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "create",
		Usage:     "Create a download link and print its URL",
		ArgsUsage: "PATH",
		Description: "PATH is a CID that the namespace pins, or CID/name…. With --name it is optional, and is a path inside that pin. " +
			"Anyone who has the URL can use it until it expires, it or the token that created it is revoked, or the content is unpinned.\n\n" +
			"Example:\n  curl -fO \"$(cluster-ctl download-link create --expiry 24h --name reports march.pdf)\"",
		Flags: []cli.Flag{
			pinNameFlag(),
			&cli.DurationFlag{Name: "expiry", DefaultText: "1h", Usage: "the link works for `DURATION`, at most 7d"},
			&cli.StringFlag{Name: "format", DefaultText: "by the type of the content", Usage: "download as `FORMAT`: file, tar or car"},
			&cli.StringFlag{Name: "filename", DefaultText: "that of the file or pin", Usage: "save the download under `NAME`"},
		},
		Action: func(c *cli.Context) error {
			if c.IsSet("expiry") && c.Duration("expiry") <= 0 {
				return usagef("--expiry must be positive, such as 1h")
			}
			path, err := p.contentPath(c)
			if err != nil {
				return err
			}
			link, err := p.cluster.CreateDownloadLink(c.Context, string(path),
				api.DownloadLinkOptions{Expiry: c.Duration("expiry"), Format: c.String("format"), Filename: c.String("filename")})
			if err == nil && link.ExpiresAt.Sub(link.Created) < c.Duration("expiry").Truncate(time.Second) {
				p.warn("the link expires with your token, at " + linkExpiry(link))
			}
			return printResult(&p.Screen, link, err, func(w io.Writer, l api.DownloadLink) { fmt.Fprintln(w, l.URL) })
		},
	}
}

func linkLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "ls",
		Usage:       "List download links, without their URLs",
		Description: "Without the scope admin, a token sees the links that it created.",
		Flags:       []cli.Flag{allNamespacesFlag("list the links of every namespace")},
		Action: func(c *cli.Context) error {
			if _, err := p.applyAllNamespaces(c); err != nil {
				return err
			}
			return show.List(&p.Screen, p.cluster.DownloadLinks(c.Context), linkListing())
		},
	})
}

func linkRevokeCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "revoke",
		Usage:       "End a download link before it expires",
		ArgsUsage:   "ID",
		Description: "ID is shown by 'cluster-ctl download-link ls'; the link's URL works too. Downloads that are using the link are aborted.",
		Action: func(c *cli.Context) error {
			id, err := oneArg(c, "link ID")
			if err != nil {
				return err
			}
			if address, _ := reported.Parse(id); address.LinkKey != "" {
				id, _, _ = strings.Cut(strings.TrimPrefix(address.LinkKey, api.TokenPrefix), "_")
			}
			err = p.cluster.RevokeDownloadLink(c.Context, id)
			return printResult(&p.Screen, map[string]string{"revoked": id}, err, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "revoked download link %s\n", id)
			})
		},
	}
}

func linkExpiry(l api.DownloadLink) string { return l.ExpiresAt.UTC().Format(time.RFC3339) }

func linkListing() show.Listing[api.DownloadLink] {
	type link = api.DownloadLink
	return show.Listing[link]{
		Empty: "no download links",
		Text: func(w io.Writer, l link) {
			fmt.Fprintf(w, "%s %s %s %s\n", show.Name(l.ID), show.Name(l.Namespace), linkExpiry(l), show.Name(string(l.Content)))
		},
		Columns: []show.Column[link]{
			{Name: "ID", Cell: func(l link) string { return show.Name(l.ID) }},
			{Name: "NAMESPACE", Fit: show.Wrapped, Cell: func(l link) string { return show.Name(l.Namespace) }},
			{Name: "EXPIRES", Cell: linkExpiry},
			{Name: "CONTENT", Fit: show.OwnLine, Cell: func(l link) string { return show.Name(string(l.Content)) }},
		},
		Fields: []show.Field[link]{
			{Name: "id", Value: func(l link) string { return l.ID }},
			{Name: "namespace", Value: func(l link) string { return l.Namespace }},
			{Name: "content", Value: func(l link) string { return string(l.Content) }},
			{Name: "format", Value: func(l link) string { return l.Format }},
			{Name: "filename", Value: func(l link) string { return l.Filename }},
			{Name: "creator", Value: func(l link) string { return l.Creator }},
			{Name: "expires_at", Value: linkExpiry},
		},
	}
}
