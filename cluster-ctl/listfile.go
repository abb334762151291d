package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/source"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

func partFlag() cli.Flag {
	return &cli.BoolFlag{Name: "part", Usage: "accept a --from file that is only part of an export, instead of reporting it as truncated"}
}

// listFile is the list of pins that --from names.
type listFile struct {
	io.ReadCloser
	name string // for messages
	pins *pinlist.Reader
	size int64        // in bytes; -1: unknown
	read atomic.Int64 // bytes so far
}

// openList opens the file of --from, or standard input. The caller closes it.
func (p *program) openList(c *cli.Context) (*listFile, error) {
	f := &listFile{ReadCloser: io.NopCloser(p.in), name: "standard input", size: -1}
	if path := c.String("from"); path != "-" {
		file, err := cliutil.Open(path)
		if errors.Is(err, cliutil.ErrURL) {
			return nil, usagef("--from takes a file, not a URL; use 'cluster-ctl import-pins --from URL' for a pinning service or a Kubo node")
		}
		if err != nil {
			return nil, usagef("--from: %v", err)
		}
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			f.size = info.Size()
		}
		f.ReadCloser, f.name = file, path
	}
	f.pins = pinlist.NewReader(f, pinlist.Options{Part: c.Bool("part"), Now: time.Now()})
	return f, nil
}

// Read counts the bytes for the progress bar.
func (f *listFile) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	f.read.Add(int64(n))
	return n, err
}

func (f *listFile) warn(out io.Writer) {
	for _, text := range f.pins.Warnings() {
		fmt.Fprintf(out, "warning: %s\n", show.Sentence(f.name+": "+text))
	}
}

// isListFile reports whether the --from of import-pins names a file and not a server. A
// missing file is recognized by its name, so that it is not looked up as a host.
func isListFile(from string) bool {
	if _, err := os.Stat(from); err == nil || from == "-" {
		return true
	}
	return !strings.ContainsAny(from, ":@") && (strings.HasPrefix(from, ".") ||
		slices.Contains([]string{".csv", ".tsv", ".txt", ".json", ".jsonl", ".ndjson", ".gz", ".xlsx"}, strings.ToLower(filepath.Ext(from))))
}

// runFromFile imports the pins of a file.
func (r *importRun) runFromFile(c *cli.Context) error {
	f, err := r.openList(c)
	if err != nil {
		return err
	}
	defer f.Close()
	var ended atomic.Bool
	r.pins = source.Source{Name: show.Sentence(f.name), Pins: func(yield func(source.Pin, error) bool) {
		for {
			record, err := f.pins.Next()
			if err != nil {
				if ended.Store(true); !errors.Is(err, io.EOF) {
					yield(source.Pin{}, fmt.Errorf("%s: %w", f.name, err))
				}
				return
			}
			line, err := record.BulkLine()
			if err == nil && (line.Unpin || !line.Cid.Defined()) {
				err = api.Errorf(api.CodeInvalid, "only pins of CIDs can be imported; 'cluster-ctl pin add --from' resolves paths")
			}
			text := strings.TrimSpace(fmt.Sprintf("line %d %s", record.Line, line.Cid))
			if !yield(source.Pin{Cid: line.Cid, Text: text, Options: line.Options, Err: err}, nil) {
				return
			}
		}
	}}
	err = r.run(c, c.Bool("dry-run"))
	if ended.Load() {
		f.warn(r.Err)
	}
	return err
}
