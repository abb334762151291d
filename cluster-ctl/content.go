package main

import (
	"fmt"
	"io"
	"math"
	gopath "path"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// contentPathHelp describes the argument of get, cat and ls.
const contentPathHelp = "PATH is a CID, CID/name…, /ipfs/…, /ipns/… or a gateway URL. With --name it is optional, and is a path inside that pin. " +
	"Any peer serves all of the cluster's content. With a namespace's token, PATH must begin with a CID that the namespace pins."

// contentPath returns the path that the argument and --name of get, cat or ls identify.
func (p *program) contentPath(c *cli.Context) (api.Path, error) {
	text := c.Args().First()
	if !namesPin(c) {
		return "", usagef("expected one CID or path, got 0 arguments; 'cluster-ctl pin ls' lists the pins")
	}
	if c.Args().Len() > 1 {
		return "", usagef("expected one CID or path, got %d arguments", c.Args().Len())
	}
	if c.IsSet("name") {
		id, err := p.resolvePin(c.Context, c.String("name"))
		if err != nil {
			return "", err
		}
		text = "/ipfs/" + id.String() + gopath.Clean("/"+text)
	} else if _, err := reported.Readings(text); err != nil {
		return "", suggestName(c, text, usagef("%v", err))
	} else {
		text = p.storedPath(c.Context, text)
	}
	path, err := api.ParseContentPath(text)
	if err != nil {
		return "", suggestName(c, text, usagef("%v", err))
	}
	return path, nil
}

func lsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "ls",
		Usage:     "List the files in a stored directory",
		ArgsUsage: "PATH",
		Description: contentPathHelp + "\n\nEntries come in their stored order, which is not alphabetical in a large directory. " +
			"Piped output has one line for each: CID, type, size in bytes and name. 'pin ls' lists the pins.",
		Flags: []cli.Flag{
			pinNameFlag(),
			&cli.IntFlag{Name: "offset", Usage: "skip the first `N` entries"},
			&cli.IntFlag{Name: "limit", Usage: "list at most `N` entries", DefaultText: "all"},
		},
		Action: func(c *cli.Context) error {
			path, err := p.contentPath(c)
			if err != nil {
				return err
			}
			page := api.Page{Offset: c.Int("offset"), Limit: c.Int("limit")}
			if page.Offset < 0 || page.Limit < 0 {
				return usagef("--offset and --limit cannot be negative")
			}
			return show.List(&p.Screen, p.cluster.List(c.Context, string(path), page), entryListing())
		},
	})
}

func entryListing() show.Listing[api.Entry] {
	return show.Listing[api.Entry]{
		Text: func(w io.Writer, e api.Entry) {
			fmt.Fprintf(w, "%s %s %d %s\n", e.Cid, show.Name(string(e.Type)), e.Size, show.Name(e.Name))
		},
		Columns: []show.Column[api.Entry]{
			{Name: "NAME", Fit: show.Wrapped, Cell: decoratedName},
			{Name: "SIZE", Right: true, Cell: func(e api.Entry) string {
				if e.Type == api.EntryUnknown {
					return ""
				}
				return humanize.IBytes(e.Size)
			}},
			{Name: "CID", Fit: show.OwnLine, Cell: func(e api.Entry) string { return e.Cid.String() }},
		},
		Empty: "no entries",
		Fields: []show.Field[api.Entry]{
			{Name: "name", Value: func(e api.Entry) string { return e.Name }},
			{Name: "type", Value: func(e api.Entry) string { return string(e.Type) }},
			{Name: "size", Value: func(e api.Entry) string {
				if e.Type == api.EntryUnknown {
					return ""
				}
				return show.Number(e.Size)
			}},
			{Name: "cid", Value: func(e api.Entry) string { return e.Cid.String() }},
			{Name: "target", Value: func(e api.Entry) string { return e.Target }},
		},
	}
}

// decoratedName marks an entry's type in its name, as 'ls -F' does.
func decoratedName(e api.Entry) string {
	switch e.Type {
	case api.EntryFile:
		return e.Name
	case api.EntryDirectory:
		return e.Name + "/"
	case api.EntrySymlink:
		return e.Name + " -> " + e.Target
	case api.EntryOther:
		return e.Name + " (not UnixFS)"
	}
	return e.Name + " (unavailable)"
}

func catCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "cat",
		Usage:     "Write a stored file to stdout",
		ArgsUsage: "PATH",
		Description: contentPathHelp + "\n\nThe exit code is 0 only if the output is complete.\n\n" +
			"Example:\n  cluster-ctl cat --offset 1MiB --length 512 CID/logs/today.log",
		Flags: []cli.Flag{
			pinNameFlag(),
			&cli.StringFlag{Name: "offset", Usage: "skip the first `SIZE` bytes, such as 100 or 4MiB"},
			&cli.StringFlag{Name: "length", Usage: "write at most `SIZE` bytes", DefaultText: "the rest"},
		},
		Action: p.cat,
	}
}

func (p *program) cat(c *cli.Context) error {
	path, err := p.contentPath(c)
	if err != nil {
		return err
	}
	offset, err := byteCountFlag(c, "offset")
	if err != nil {
		return err
	}
	length, err := byteCountFlag(c, "length")
	if err != nil {
		return err
	}
	if c.IsSet("length") && length == 0 {
		return usagef("--length must be at least 1; omit it to read to the end")
	}
	file, err := p.cluster.ReadFile(c.Context, string(path), offset, length)
	if err != nil {
		return err
	}
	return p.writeToStdout(file)
}

func byteCountFlag(c *cli.Context, name string) (uint64, error) {
	if !c.IsSet(name) {
		return 0, nil
	}
	size, err := syntax.Size(c.String(name))
	if err != nil {
		return 0, usagef("--%s: %v", name, err)
	}
	return size, nil
}

// writeToStdout copies and closes a download. It draws progress unless that would mix with the content.
func (p *program) writeToStdout(download api.Download) error {
	if !p.outTerminal {
		download = p.withProgress(download)
	}
	defer download.Close()
	_, err := io.Copy(p.Out, download)
	return err
}

// withProgress returns a download that draws a progress bar until it is closed.
func (p *program) withProgress(download api.Download) api.Download {
	total := int64(min(max(download.Size, 1), math.MaxInt64))
	download.ReadCloser = &progressReader{ReadCloser: download.ReadCloser, bar: p.Bytes("downloaded", total), total: total}
	return download
}

type progressReader struct {
	io.ReadCloser
	bar         *show.Progress
	read, total int64
}

func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.read += int64(n)
	r.bar.Set(min(r.read, r.total-1)) // an archive can exceed its estimate, and a full bar disappears
	return n, err
}

func (r *progressReader) Close() error {
	r.bar.Close()
	return r.ReadCloser.Close()
}
