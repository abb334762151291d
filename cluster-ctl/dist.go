package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/dist"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func distCommand(p *program) *cli.Command {
	return group("dist", "Distribute signed software releases",
		distKeygenCommand(p), distPublishCommand(p), distLsCommand(p), distVerifyCommand(p), distRmCommand(p))
}

func siteFlag() cli.Flag {
	return &cli.StringFlag{Name: "site", Value: "releases", EnvVars: []string{"CLUSTER_DIST_SITE"}, Usage: "use the site called `NAME`"}
}

// siteChangeFlags returns the flags of the commands that change a site.
func siteChangeFlags() []cli.Flag {
	return slices.Concat([]cli.Flag{
		siteFlag(),
		&cli.BoolFlag{Name: "no-ipns", Usage: "do not create or update the site's IPNS name, which needs the scope name or node"},
		&cli.BoolFlag{Name: "new-name", Usage: "give the site a new IPNS name if the key of the old one is lost"},
		&cli.DurationFlag{Name: "keep-old", Value: 48 * time.Hour, Usage: "unpin the site's previous root after this `DURATION`"},
		&cli.BoolFlag{Name: "quieter", Aliases: []string{"Q"}, Usage: "print only the site's path: /ipns/NAME, or /ipfs/CID with --no-ipns"},
	}, optionFlags(func(o *api.Option) bool { return strings.HasPrefix(o.Key, "replication_factor") }))
}

func (p *program) site(c *cli.Context) (dist.Site, error) {
	if err := dist.CheckName(c.String("site")); err != nil {
		return dist.Site{}, usagef("--site: %v", err)
	}
	cluster := p.upToDate()
	return dist.Site{Cluster: cluster, Names: cluster, Name: c.String("site"), Administrator: !p.hasAPIToken}, nil
}

// siteChange parses the flags of siteChangeFlags.
func (p *program) siteChange(c *cli.Context) (site dist.Site, o dist.Options, err error) {
	if site, err = p.site(c); err != nil {
		return site, o, err
	}
	o = dist.Options{IPNSKey: "dist-" + site.Name, NewName: c.Bool("new-name"), KeepOld: c.Duration("keep-old")}
	if namespace := c.String("namespace"); namespace != "" && namespace != api.DefaultNamespace {
		o.IPNSKey += "." + namespace
	}
	switch {
	case o.KeepOld < time.Minute:
		return site, o, usagef("--keep-old must be at least 1m, because gateways cache the site's name for that long")
	case c.Bool("no-ipns") && o.NewName:
		return site, o, usagef("--no-ipns and --new-name exclude each other")
	case c.Bool("no-ipns"):
		o.IPNSKey = ""
	}
	o.Pin, err = p.pinOptions(c)
	return site, o, err
}

func distPublishCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "publish",
		Usage:     "Add the release in a directory to the site",
		ArgsUsage: "DIR",
		Description: "DIR has archives named PRODUCT_VERSION_OS-ARCH.tar.gz (.zip for windows), each with its files in a folder PRODUCT/. " +
			"It may also have product.json (name, description, owner, license, homepage, date), README.md and CHANGELOG.md. Other files " +
			"are published as they are; subdirectories and dot files are ignored.\n\n" +
			"Only new files are sent. The site's IPNS name changes once the cluster has the entire new site. If the command is " +
			"interrupted, run it again.\n\nExample:\n  cluster-ctl dist publish --secret-key release.key dist/",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "secret-key", EnvVars: []string{"CLUSTER_DIST_SECRET_KEY_FILE"}, TakesFile: true,
				Usage: "sign the checksums with the minisign key in `FILE`; its password is asked for, or read from " + passwordVariable},
			&cli.BoolFlag{Name: "unsigned", Usage: "publish without a signature"},
			&cli.BoolFlag{Name: "new-key", Usage: "accept a --secret-key that has signed none of the site's releases"},
			&cli.BoolFlag{Name: "replace", Usage: "overwrite a version that was published with other content"},
			&cli.StringFlag{Name: "title", Usage: "set the heading of the index page to `TEXT`"},
		}, siteChangeFlags()),
		Action: p.distPublish,
	}
}

func (p *program) distPublish(c *cli.Context) error {
	dir, err := oneArg(c, "directory")
	if err != nil {
		return err
	}
	site, options, err := p.siteChange(c)
	if err != nil {
		return err
	}
	publication := dist.Publication{Replace: c.Bool("replace"), Title: strings.ToValidUTF8(c.String("title"), "\ufffd"), Date: time.Now()}
	publication.NewKey = c.Bool("new-key")
	if publication.Key, err = p.signingKey(c); err != nil {
		return explainInterrupt(c.Context, err, "the site is unchanged")
	}
	if publication.Releases, err = dist.ReadDir(c.Context, dir); err != nil {
		return explainInterrupt(c.Context, err, "the site is unchanged")
	}
	if names, _ := dist.LeftOut(dir); len(names) > 0 { // ReadDir has reported any error
		p.warn(fmt.Sprintf("subdirectories, dot files and files that publishing generates are left out of %s: %q", show.Name(dir), names))
	}
	bar := p.Bytes("sent", -1)
	site.Progress = func(bytes uint64) { bar.Set(int64(bytes)) }
	result, err := site.Publish(c.Context, publication, options)
	bar.Close()
	return p.printSiteChange(c, "published", result, err)
}

func distRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "rm",
		Usage:     "Remove a release from the site",
		ArgsUsage: "PRODUCT VERSION",
		Description: "The files stay available by CID until the site's older roots are unpinned, and wherever others keep them.\n\n" +
			"Example:\n  cluster-ctl dist rm tool v1.2.0",
		Flags: siteChangeFlags(),
		Action: func(c *cli.Context) error {
			if c.NArg() != 2 {
				return usagef("%s takes a product and a version, got %s", c.Command.HelpName, english.Plural(c.NArg(), "argument", ""))
			}
			site, options, err := p.siteChange(c)
			if err != nil {
				return err
			}
			result, err := site.Remove(c.Context, c.Args().First(), c.Args().Get(1), options)
			return p.printSiteChange(c, "removed", result, err)
		},
	}
}

// explainInterrupt replaces the error of an interrupted command with one that states the outcome.
func explainInterrupt(ctx context.Context, err error, outcome string) error {
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("interrupted; %s", outcome)
	}
	return err
}

func (p *program) printSiteChange(c *cli.Context, verb string, result dist.Result, err error) error {
	err = explainInterrupt(c.Context, err, "the site is complete, either unchanged or with the entire change; run the command again to finish")
	for _, warning := range result.Warnings {
		p.Notef("warning: %s", show.Sentence(warning))
	}
	return printResult(&p.Screen, result, err, func(w io.Writer, r dist.Result) {
		switch {
		case c.Bool("quieter") && r.Name != "":
			fmt.Fprintln(w, show.Name(string(r.Name)))
			return
		case c.Bool("quieter"):
			fmt.Fprintf(w, "/ipfs/%s\n", r.Root)
			return
		case !r.Changed:
			verb = "already " + verb
		}
		for _, release := range r.Releases {
			fmt.Fprintln(w, verb, strings.Replace(release, "/", " ", 1))
		}
		fmt.Fprintf(w, "  size: %s new, %s shared\n  root: /ipfs/%s\n", humanize.IBytes(r.NewBytes), humanize.IBytes(r.SharedBytes), r.Root)
		if r.Name != "" {
			fmt.Fprintf(w, "  name: %s\n", show.Name(string(r.Name)))
		}
	})
}

func distLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:        "ls",
		Usage:       "List the releases of the site",
		Description: "The current version of a product is the one that the index page offers.\n\nExample:\n  cluster-ctl dist ls",
		Flags:       []cli.Flag{siteFlag()},
		Action: func(c *cli.Context) error {
			site, err := p.site(c)
			if err != nil {
				return err
			}
			releases, err := site.Releases(c.Context)
			if err == nil && len(releases) == 0 && c.IsSet("site") {
				_, err = site.Root(c.Context) // fails if there is no such site
			}
			return printSlice(&p.Screen, releases, err, releaseListing())
		},
	})
}

func releaseListing() show.Listing[dist.Listed] {
	product := func(r dist.Listed) string { return r.Product }
	version := func(r dist.Listed) string { return r.Version }
	date := func(r dist.Listed) string { return r.Date }
	path := func(r dist.Listed) string { return string(r.Path) }
	state := func(r dist.Listed) string {
		text := "unsigned"
		if r.Signed {
			text = "signed"
		}
		if r.Current {
			text += ", current"
		}
		return text
	}
	return show.Listing[dist.Listed]{
		Text: func(w io.Writer, r dist.Listed) {
			fmt.Fprintf(w, "%s | %s | %s | %s | %s | %s\n", r.Product, r.Version, r.Date, humanize.IBytes(r.Size), state(r), show.Name(path(r)))
		},
		Columns: []show.Column[dist.Listed]{
			{Name: "PRODUCT", Cell: product}, {Name: "VERSION", Cell: version}, {Name: "DATE", Cell: date},
			{Name: "SIZE", Right: true, Cell: func(r dist.Listed) string { return humanize.IBytes(r.Size) }},
			{Name: "STATE", Cell: state}, {Name: "PATH", Fit: show.OwnLine, Cell: path},
		},
		Empty: "no releases; add one with 'cluster-ctl dist publish DIR'",
		Fields: []show.Field[dist.Listed]{
			{Name: "product", Value: product}, {Name: "version", Value: version}, {Name: "date", Value: date},
			{Name: "size", Value: func(r dist.Listed) string { return strconv.FormatUint(r.Size, 10) }},
			{Name: "signed", Value: func(r dist.Listed) string { return strconv.FormatBool(r.Signed) }},
			{Name: "current", Value: func(r dist.Listed) string { return strconv.FormatBool(r.Current) }},
			{Name: "cid", Value: func(r dist.Listed) string { return r.Cid.String() }},
			{Name: "path", Value: path},
		},
	}
}
