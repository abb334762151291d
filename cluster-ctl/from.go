package main

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync/atomic"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
)

// fromFlags are for commands that take many CIDs at once.
func fromFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "from", Usage: "read `FILE` (-: standard input): CIDs, paths or gateway URLs, CSV or TSV, JSON, an export, or the output of 'ipfs pin ls'; it may be gzipped"},
		partFlag(),
		&cli.IntFlag{Name: "resume-from", Usage: "begin with this `LINE` of --from: the others are done"},
		&cli.StringFlag{Name: "key", Usage: "with --resume-from: the `KEY` that was shown when it stopped; what was done then is not done twice"},
	}
}

// bulkRun is one run of a command with --from.
type bulkRun struct {
	*program
	unpin   bool
	force   bool        // also what is protected
	meant   *confirming // of unpins; nil: nobody is asked
	options api.PinOptions
	first   int
	key     string
	in      *listFile

	last    int         // the number of the last line that was read
	readErr error       // why the input could not be read to its end
	ended   atomic.Bool // the input was read as far as it can be
	acked   int         // the last line with a result; before the first: the one before it
	done    int
	failed  int
}

// newBulkRun reads the flags of fromFlags; the caller closes what is returned.
func (p *program) newBulkRun(c *cli.Context) (*bulkRun, io.Closer, error) {
	b := &bulkRun{program: p, first: max(c.Int("resume-from"), 1), key: c.String("key")}
	switch {
	case c.NArg() > 0:
		return nil, nil, usagef("--from takes the place of the argument %q", c.Args().First())
	case c.Int("resume-from") < 0:
		return nil, nil, usagef("--resume-from %d is no line", c.Int("resume-from"))
	case c.Bool("wait") || c.IsSet("wait-timeout"):
		return nil, nil, usagef("--from and --wait do not go together; 'cluster-ctl status' shows how far the peers are")
	}
	if b.key == "" {
		b.key = rand.Text()
	}
	var err error
	if b.in, err = p.openList(c); err != nil {
		return nil, nil, err
	}
	b.acked = b.first - 1
	return b, b.in, nil
}

// run sends the input and shows what comes back.
func (b *bulkRun) run(c *cli.Context) error {
	bar := b.Bytes("read", b.in.size)
	out := bufio.NewWriterSize(b.Out, 64<<10)
	err := b.send(c, bar, out)
	bar.Close()
	if flushed := out.Flush(); err == nil && flushed != nil {
		err = fmt.Errorf("write the results: %w", flushed)
	}
	if err == nil {
		err = b.finishInput()
	}
	if err == nil && b.first > b.last+1 { // the one behind the last is what is left of a run that stopped there
		return usagef("--resume-from %d: the input has %d lines", b.first, b.last)
	}
	if err != nil {
		fmt.Fprintf(b.Err, "stopped after line %d: %d done, %d failed; some of the lines behind it may be done, too: go on with --resume-from %d --key %s, which knows them\n", b.acked, b.done, b.failed, b.acked+1, show.Name(b.key))
		return err
	}
	if !b.JSON {
		fmt.Fprintf(b.Out, "%d done, %d failed\n", b.done, b.failed)
	}
	if b.failed > 0 {
		return api.Errorf(api.CodeInvalid, "%d of %d lines failed in %s", b.failed, b.failed+b.done, b.in.name)
	}
	return nil
}

// preview shows what run would unpin.
func (b *bulkRun) preview(c *cli.Context) error {
	err := b.previewUnpins(c.Context, b.lines(), b.force)
	if !b.ended.Load() { // it may still be read
		return err
	}
	return errors.Join(err, b.finishInput())
}

func (b *bulkRun) send(c *cli.Context, bar *show.Progress, out *bufio.Writer) error {
	lines := b.lines()
	if b.meant != nil {
		lines = b.meant.lines(lines)
	}
	for ; lines != nil; lines = b.meant.rest() {
		for result, err := range b.cluster.Bulk(c.Context, lines, b.key) {
			again := false
			if err == nil && b.meant != nil {
				err = bar.Aside(func() (err error) {
					again, err = b.meant.refused(result)
					return err
				})
			}
			if err == nil && !again {
				err = b.show(result, bar, out)
			}
			if err != nil {
				return err
			}
			if b.meant == nil || len(b.meant.again) == 0 {
				b.acked = result.Line
			}
			bar.Set(b.in.read.Load())
		}
	}
	return nil
}

// show writes one result: with --enc json all of them, as lines; else the lines
// that failed, on the error stream.
func (b *bulkRun) show(result client.BulkResult, bar *show.Progress, out *bufio.Writer) error {
	if result.Err == nil {
		b.done++
	} else {
		b.failed++
	}
	if b.JSON {
		data := result.JSON
		if result.Err != nil {
			var err error
			if data, err = json.Marshal(lineFailure{Line: result.Line, Error: failureJSON(result.Err)}); err != nil {
				return fmt.Errorf("write the results: %w", err)
			}
		}
		_, err := out.Write(append(show.EscapeJSON(data), '\n'))
		return err
	}
	if result.Err == nil {
		return nil
	}
	return bar.Aside(func() error {
		_, err := fmt.Fprintf(b.Err, "line %d: %s\n", result.Line, show.Sentence(result.Err.Message))
		return err
	})
}

// lineFailure is a line that failed, as --enc json shows it.
type lineFailure struct {
	Error errorJSON `json:"error"`
	Line  int       `json:"line"`
}

func failureJSON(err *api.Error) errorJSON {
	return errorJSON{Code: err.Code.HTTPStatus(), Message: err.Message, Reason: err.Code}
}

// lines reads the input. Its numbers are those of the file, except that pins that share a
// line count as one line each: a number identifies a pin when a run is resumed.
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
			if line.Line = b.last; !yield(line) {
				return
			}
		}
	}
}

// finishInput prints the reader's warnings and returns why the input ended early, if it did.
// Call it after all lines were taken.
func (b *bulkRun) finishInput() error {
	b.in.warn(b.Err)
	return b.readErr
}

// line parses one record. What a record does not say is what the flags say.
func (b *bulkRun) line(record *pinlist.Record) api.BulkLine {
	line, err := record.BulkLine()
	if err != nil && !(b.unpin && line.Cid.Defined()) {
		return api.BulkLine{Err: api.AsError(err)}
	}
	line.Force = line.Force || b.force
	switch {
	case b.unpin: // of a pin as the listings show it, only the CID counts
		line.Unpin, line.Options = true, api.PinOptions{}
	case line.Unpin:
		line.Err = api.Errorf(api.CodeInvalid, `the line says "unpin"; give it to 'cluster-ctl pin rm --from'`)
	case record.Bare:
		line.Options = b.options
	default:
		line.Options = b.options.Under(line.Options)
	}
	return line
}
