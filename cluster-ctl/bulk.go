package main

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

// fromFlags returns the flags of commands that read many CIDs from a file.
func fromFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "from", Usage: "read pins from `FILE` (-: standard input): CIDs, paths, gateway URLs, CSV, TSV, JSON, an export, " +
			"or the output of 'ipfs pin ls'; may be gzipped"},
		partFlag(),
		&cli.IntFlag{Name: "resume-from", Usage: "resume an interrupted --from run at this `LINE`"},
		&cli.StringFlag{Name: "key",
			Usage: "idempotency `KEY` printed by the interrupted run; use with --resume-from so that no line is applied twice; " +
				"with a --cert that contains no key, the file with its key"},
	}
}

// bulkRun is one run of a command with --from.
type bulkRun struct {
	*program
	unpin     bool
	force     bool            // override pin protection
	resumed   bool            // it continues an unpin run, which may have removed some of the lines
	confirmer *unpinConfirmer // set for unpins only
	waiter    *listWait       // nil without --wait
	options   api.PinOptions
	reset     api.Reset
	first     int
	key       string
	in        *listFile

	last    int         // number of the last line read
	readErr error       // error that ended the input early
	ended   atomic.Bool // no more input can be read
	acked   int         // number of the last input line that has a result; initially first-1
	done    int
	failed  int
	absent  int // lines of an unpin that were not pinned; they count as done if resumed, and otherwise as failed
}

// newBulkRun parses the flags of fromFlags and waitFlags, and opens the input. The caller must close the returned Closer.
func (p *program) newBulkRun(c *cli.Context, target api.TrackerStatus) (*bulkRun, io.Closer, error) {
	b := &bulkRun{program: p, first: max(c.Int("resume-from"), 1), key: p.idempotencyKey(c)}
	switch {
	case c.NArg() > 0:
		return nil, nil, usagef("--from cannot be combined with the argument %q", c.Args().First())
	case c.Int("resume-from") < 0:
		return nil, nil, usagef("--resume-from %d is not a line number", c.Int("resume-from"))
	}
	wait, err := parseWait(c, target)
	if err != nil {
		return nil, nil, err
	}
	b.waiter = p.newListWait(wait)
	if b.key == "" {
		b.key = rand.Text()
	}
	if b.in, err = p.openList(c, target == api.StatusUnpinned); err != nil {
		return nil, nil, err
	}
	b.acked = b.first - 1
	return b, b.in, nil
}

// run sends the pins or unpins of the --from file to the cluster and prints the results.
func (b *bulkRun) run(c *cli.Context) error {
	bar := b.Bytes("read", b.in.size)
	out := bufio.NewWriterSize(b.Out, 64<<10)
	err := b.send(c, bar, out)
	bar.Close()
	if flushed := out.Flush(); err == nil && flushed != nil {
		err = fmt.Errorf("write results: %w", flushed)
	}
	if refusal := b.confirmer.declined(); err == nil && refusal != nil {
		b.Notef("stopped for a confirmation: %d done, %d failed. To unpin the rest, add --yes --resume-from %d --key %s",
			b.done, b.failed, b.acked+1, show.Name(b.key))
		return refusal
	}
	if err == nil {
		err = b.finishInput()
	}
	if err == nil && b.first > b.last+1 { // last+1 is valid: the previous run may have finished every line
		return usagef("--resume-from %d: the input has %d lines", b.first, b.last)
	}
	if err != nil {
		b.Notef("stopped after line %d: %d done, %d failed; later lines may have been applied too. "+
			"To continue without repeating them, add --resume-from %d --key %s", b.acked, b.done, b.failed, b.acked+1, show.Name(b.key))
		return err
	}
	if !b.JSON {
		fmt.Fprintf(b.Out, "%d done, %d failed\n", b.done, b.failed)
	}
	err = b.waiter.wait(c.Context)
	switch {
	case b.resumed && b.absent > 0 && !b.JSON:
		b.Notef("%s already unpinned", english.Plural(b.absent, "line was", "lines were"))
	case !b.resumed && b.absent > 0 && b.absent == b.failed:
		return both(api.Errorf(api.CodeNotFound, "%d of %d lines in %s were not pinned, perhaps because an earlier run has unpinned them; "+
			"no other line failed", b.absent, b.failed+b.done, b.in.name), err)
	}
	if b.failed > 0 {
		return both(api.Errorf(api.CodeInvalid, "%d of %d lines failed in %s", b.failed, b.failed+b.done, b.in.name), err)
	}
	return err
}

// preview prints what run would unpin.
func (b *bulkRun) preview(c *cli.Context) error {
	err := b.previewUnpins(c.Context, b.lines(), b.force)
	if !b.ended.Load() { // reading has not finished, so the reader's state cannot be used yet
		return err
	}
	return errors.Join(err, b.finishInput())
}

func (b *bulkRun) send(c *cli.Context, bar *show.Progress, out *bufio.Writer) error {
	lines := b.lines()
	if b.confirmer != nil {
		lines = b.confirmer.lines(lines)
	}
	for ; lines != nil; lines = b.confirmer.retryLines() {
		for result, err := range b.cluster.Bulk(c.Context, lines, b.key) {
			again := false
			if err == nil && b.confirmer != nil {
				err = bar.Aside(func() (err error) {
					again, err = b.confirmer.handleResult(result)
					return err
				})
			}
			if err == nil && !again {
				err = errors.Join(b.waiter.addResult(result), b.show(result, bar, out))
			}
			if err != nil {
				return err
			}
			if b.confirmer == nil || len(b.confirmer.retry) == 0 {
				b.acked = result.Line
			}
			bar.Set(b.in.read.Load())
		}
	}
	return nil
}

// show prints one result. With --enc json every result is a line on stdout; otherwise only failures
// are printed, to stderr.
func (b *bulkRun) show(result client.BulkResult, bar *show.Progress, out *bufio.Writer) error {
	absent := b.unpin && result.Err != nil && result.Err.Code == api.CodeNotFound
	if absent {
		b.absent++
	}
	succeeded := result.Err == nil || absent && b.resumed
	if succeeded {
		b.done++
	} else {
		b.failed++
	}
	if warning := result.Warning(); warning != "" && !b.JSON { // a JSON result shows it
		_ = bar.Aside(func() error { // cannot fail
			b.warn(fmt.Sprintf("line %d: %s", result.Line, warning))
			return nil
		})
	}
	if b.JSON {
		data := result.JSON
		if result.Err != nil {
			var err error
			if data, err = json.Marshal(lineFailure{Line: result.Line, Error: failureJSON(result.Err)}); err != nil {
				return fmt.Errorf("write results: %w", err)
			}
		}
		_, err := out.Write(append(show.EscapeJSON(data), '\n'))
		return err
	}
	if succeeded {
		return nil
	}
	return bar.Aside(func() error {
		b.Notef("line %d: %s", result.Line, show.Sentence(result.Err.Message))
		return nil
	})
}

// lineFailure is the JSON form of a failed line.
type lineFailure struct {
	Error errorJSON `json:"error"`
	Line  int       `json:"line"`
}

func failureJSON(err *api.Error) errorJSON {
	return errorJSON{Code: err.Code.HTTPStatus(), Message: err.Message, Reason: err.Code}
}

// lines yields the input's entries, numbered by their line in the file. Pins that share a line get
// consecutive numbers, so that a number identifies one pin when a run is resumed.
func (b *bulkRun) lines() iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		for {
			record, err := b.in.pins.Next()
			if err != nil {
				if b.last = max(b.last, b.in.pins.Lines()); !errors.Is(err, io.EOF) {
					b.readErr = fmt.Errorf("%s: %w", b.in.name, err)
				}
				b.ended.Store(true)
				return
			}
			if b.last = max(record.Line, b.last+1); b.last < b.first {
				continue
			}
			line := b.line(&record)
			if line.Err == nil && !b.unpin {
				b.in.pins.WarnOfRepeat(b.last, &line)
			}
			if line.Line = b.last; !yield(line) {
				return
			}
		}
	}
}

// finishInput prints the reader's warnings and returns the error that ended the input early, if
// any. Call it after all lines were consumed.
func (b *bulkRun) finishInput() error {
	b.in.warn(&b.Screen)
	return b.readErr
}

// line parses one record. Options that the record omits come from the flags.
func (b *bulkRun) line(record *pinlist.Record) api.BulkLine {
	line, err := record.BulkLine()
	if err != nil && !(b.unpin && line.Cid.Defined()) {
		return api.BulkLine{Err: api.AsError(err)}
	}
	line.Force = line.Force || b.force
	line.Reset = api.Reset{Clear: slices.Concat(b.reset.Clear, line.Reset.Clear), All: b.reset.All || line.Reset.All}
	switch {
	case b.unpin: // ignore the other options, so that a pin listing is valid input
		line.Unpin, line.Options = true, api.PinOptions{Name: line.Options.Name}
	case line.Unpin:
		line.Err = api.Errorf(api.CodeInvalid, `the line is an "unpin"; use 'cluster-ctl pin rm --from' for it`)
	case record.Bare:
		line.Options = b.options
	default:
		line.Options = b.options.Under(line.Options)
	}
	return line
}

func partFlag() cli.Flag {
	return &cli.BoolFlag{Name: "part", Usage: "accept a --from file that is only part of an export, instead of reporting it as truncated"}
}

// listFile is the list of pins that --from names.
type listFile struct {
	io.ReadCloser
	name string // the file's path or "standard input", for messages
	pins *pinlist.Reader
	size int64        // file size in bytes; -1: unknown
	read atomic.Int64 // bytes read so far
}

// openList opens the file of --from, or standard input. The caller closes it.
func (p *program) openList(c *cli.Context, unpinning bool) (*listFile, error) {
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
			if _, err := io.Copy(io.Discard, textfile.NewReader(io.NewSectionReader(file, 0, f.size))); errors.Is(err, textfile.ErrNotUTF8) {
				return nil, errors.Join(usagef("%s: %v", path, err), file.Close()) // before any of its lines is applied
			}
		}
		f.ReadCloser, f.name = file, path
	}
	namespace, _ := p.reportedNamespace(c) // if it is unknown, entries that name one are refused
	f.pins = pinlist.NewReader(f, pinlist.Options{Part: c.Bool("part"), Now: p.now(c), Namespace: namespace,
		FromAnyNamespace: c.String("namespace") != "", Unpinning: unpinning})
	return f, nil
}

// Read reads from the file and counts the bytes for the progress bar.
func (f *listFile) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	f.read.Add(int64(n))
	return n, err
}

func (f *listFile) warn(to *show.Screen) {
	for _, text := range f.pins.Warnings() {
		to.Notef("warning: %s", show.Sentence(f.name+": "+text))
	}
}
