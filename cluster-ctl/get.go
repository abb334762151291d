package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/extract"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func getCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "get",
		Usage:     "Download a stored file or directory",
		ArgsUsage: "PATH",
		Description: contentPathHelp + "\n\nThe download appears under its name only when it is complete, and is removed after an error " +
			"or an interrupt. Stored names cannot lead outside the target, and symlinks are created but never followed.\n\n" +
			"Examples:\n  cluster-ctl get CID/photos\n  cluster-ctl get -o report.pdf CID\n  cluster-ctl get --format car -o - CID > site.car",
		Flags: []cli.Flag{
			pinNameFlag(),
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, TakesFile: true, DefaultText: "the last segment of PATH, or --name with _ for each slash",
				Usage: "save as `TARGET`; a single file goes inside an existing directory, and - writes an archive to stdout"},
			&cli.StringFlag{Name: "format", Value: "files", Usage: "`FORMAT` to save: files, tar, or car for the blocks of any DAG"},
			&cli.BoolFlag{Name: "force", Usage: "overwrite existing files, which keep their mode and owner; other files in an existing directory are kept"},
			&cli.BoolFlag{Name: "preserve-permissions", Usage: "set the stored permissions regardless of the umask, also on existing directories, as 'ipfs get' does"},
		},
		Action: p.get,
	}
}

func (p *program) get(c *cli.Context) error {
	path, err := p.contentPath(c)
	if err != nil {
		return err
	}
	format := api.ArchiveFormat(c.String("format"))
	archive := format == api.ArchiveTar || format == api.ArchiveCAR
	target := extract.Target{Path: c.String("output"), Name: defaultName(c, path), Overwrite: c.Bool("force"), IgnoreUmask: c.Bool("preserve-permissions")}
	if archive {
		p.warnOfUnused(c, "on an archive", "preserve-permissions")
	}
	switch {
	case !archive && format != "files":
		return usagef("unknown format %q; use files, tar or car", format)
	case c.IsSet("output") && target.Path == "":
		return usagef("--output is empty; name a file or directory, or omit the flag")
	case target.Path == "-" && !archive:
		return usagef("--output - needs --format tar or car; 'cluster-ctl cat' writes a file to stdout")
	case target.Path == "-" && p.outTerminal:
		return usagef("refusing to write an archive to a terminal; redirect the output, or name a file with --output")
	case target.Path == "-":
		download, err := p.cluster.ReadArchive(c.Context, string(path), format)
		if err != nil {
			return err
		}
		return p.writeToStdout(download)
	}
	save := extract.Tar
	if archive {
		save, target.Name = extract.File, target.Name+"."+string(format)
	} else {
		format = api.ArchiveTar
	}
	link, notLink := os.Readlink(target.Path)
	saved, err := p.saveDownload(c.Context, path, format, func(r io.Reader) (extract.Result, error) { return save(c.Context, r, target) })
	if errors.Is(err, extract.ErrExists) {
		return usagef("%v; choose another --output, or overwrite with --force", err)
	}
	// The link may be an earlier download, so following it would let stored content choose a file to overwrite.
	if now, _ := os.Readlink(target.Path); err == nil && notLink == nil && now == "" {
		p.Notef("warning: %s was a symlink to %s, and the download has replaced the link; to overwrite a link's target, name it in --output",
			show.Name(target.Path), show.Name(link))
	}
	return printResult(&p.Screen, saved, err, func(w io.Writer, r extract.Result) {
		fmt.Fprintf(w, "saved %s (%s, %s)\n", show.Name(r.Path), english.Plural(r.Files, "file", ""), humanize.IBytes(r.Bytes))
	})
}

// defaultName returns the name of a download that --output does not name.
func defaultName(c *cli.Context, path api.Path) string {
	name := strings.NewReplacer("/", "_", `\`, "_").Replace(c.String("name"))
	if !c.Args().Present() && name != "." && filepath.IsLocal(name) {
		return name
	}
	return path.Base()
}

func (p *program) saveDownload(ctx context.Context, path api.Path, format api.ArchiveFormat,
	save func(io.Reader) (extract.Result, error)) (extract.Result, error) {
	download, err := p.cluster.ReadArchive(ctx, string(path), format)
	if err != nil {
		return extract.Result{}, err
	}
	download = p.withProgress(download)
	defer download.Close()
	return save(download)
}
