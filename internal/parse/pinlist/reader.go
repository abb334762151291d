package pinlist

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// maxTitleLines is how many unreadable lines at the start of the input may be skipped as a title,
// if a table header follows them.
const maxTitleLines = 20

// Options configure a Reader.
type Options struct {
	// Part accepts an export from which lines were removed.
	Part bool
	// Now is the reference time for relative values in a table, such as an expiry of 30d.
	Now time.Time
	// Namespace is that in which the entries are used, if it is known. An entry of another one is refused.
	Namespace string
	// FromAnyNamespace accepts such entries, because the user has said in which namespace to use them.
	FromAnyNamespace bool
	// Unpinning says that the entries are to be removed, so those that another service has unpinned are not skipped.
	Unpinning bool
}

// Record is one entry of a list, or an error in its place.
type Record struct {
	Line int // where the entry begins, from 1
	// JSON is the entry if it is an object. It is not parsed, so that callers can do that
	// in parallel, and it stays valid.
	JSON []byte
	// Bare is true if the entry is known to have no options.
	Bare bool
	Err  error

	pin  api.BulkLine // if the entry is not an object
	from *Reader      // if it is one
	// inPage is true in a page of a service's listing. The service may add keys, and none of them asks for anything.
	inPage bool
}

// BulkLine returns the entry as a pin request. With an error, the result still has its CID if only
// an option is wrong. It may add warnings to the Reader, so it must not run concurrently with Next.
func (r *Record) BulkLine() (api.BulkLine, error) {
	if r.JSON == nil {
		return r.pin, r.Err
	}
	if len(r.JSON) > api.MaxBulkLine {
		return retryExportLine(r.JSON, api.Errorf(api.CodeTooLarge, "the line has more than %d bytes", api.MaxBulkLine))
	}
	var line api.BulkLine
	err := reported.UnmarshalBulkLine(r.JSON, &line)
	if err != nil && !line.Cid.Defined() {
		line, err = retryExportLine(r.JSON, err)
	}
	if err != nil && !line.Cid.Defined() {
		line, err = r.from.retryForeign(r.JSON, err, r.inPage)
	}
	if err == nil {
		if err := r.from.checkUnused(r.JSON); err != nil {
			return api.BulkLine{}, err
		}
	}
	return line, err
}

// checkUnused handles the keys that api.BulkLine accepts and ignores.
func (r *Reader) checkUnused(object []byte) error {
	for _, key := range ops.UnusedOfPinLine(object, r.options.Namespace) {
		var err error
		switch key {
		case "confirm": // the caller may turn the entry into an unpin
		case "namespace":
			var entry struct{ Namespace json.RawMessage }
			_ = json.Unmarshal(object, &entry) // it is valid
			err = r.checkNamespace(cellOf(entry.Namespace))
		default:
			if err = r.refuseUnknown("key", []string{key}); err == nil {
				r.warn("the key %q is ignored", key)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Object returns the entry as a JSON object.
func (r *Record) Object() ([]byte, error) {
	if r.JSON != nil || r.Err != nil {
		return r.JSON, r.Err
	}
	return r.pin.AppendJSON(nil)
}

// Reader reads a list of pins in constant memory. It detects the format from the content.
type Reader struct {
	scanner
	options Options

	ready    []Record // queued records, starting at index next
	next     int
	err      error    // returned after the queued records
	titles   []Record // errors of the first lines, dropped if a header follows
	started  bool     // a record was queued
	warnings []string

	table    *table // nil until a header is read
	cells    cellSplitter
	inArray  bool
	inKeys   bool // inside the object of 'ipfs pin ls --enc=json'
	exported int  // entries since an export began; 0: none is open
	pages    pageCount
	repeats  repeats
}

// NewReader returns a reader of in, which may have any encoding that textfile.NewReader accepts.
func NewReader(in io.Reader, options Options) *Reader {
	return &Reader{scanner: newScanner(bufio.NewReaderSize(textfile.NewReader(in), 64<<10)), options: options,
		repeats: repeats{seed: maphash.MakeSeed()}}
}

// Next returns the next record. An invalid entry is a record with Err, and reading continues.
// The error is io.EOF at the end, or says why the rest of the input cannot be read.
func (r *Reader) Next() (Record, error) {
	for r.next == len(r.ready) {
		if r.err != nil {
			return Record{Line: r.line}, r.err
		}
		r.ready, r.next = r.ready[:0], 0
		if err := r.step(); err != nil {
			r.finish(err)
		}
	}
	r.next++
	return r.ready[r.next-1], nil
}

// Lines is the number of lines read so far.
func (r *Reader) Lines() int {
	if r.atLineStart {
		return r.line - 1
	}
	return r.line
}

// Warnings describes what the Reader has skipped or assumed so far, in at most 20 distinct messages.
func (r *Reader) Warnings() []string { return r.warnings }

// step reads one entry or one piece of punctuation.
func (r *Reader) step() error {
	b, err := r.skipSpace()
	switch {
	case err != nil:
		return err
	case r.table != nil:
		return r.readText()
	case r.inKeys:
		return r.readKuboKey(b)
	case b == '{':
		return r.readObject()
	case b == '[' && !r.inArray && !r.atBracketedText(), b == ']' && r.inArray:
		r.inArray = !r.inArray
		return r.discard(1)
	case b == ',' && r.inArray:
		return r.discard(1)
	case b == '"' && r.inArray:
		return r.readArrayString()
	}
	return r.readText()
}

// finish ends the input: it queues errors for an unclosed JSON list or export, and converts err to
// the error that Next returns last.
func (r *Reader) finish(err error) {
	r.releaseTitles()
	switch {
	case errors.Is(err, io.EOF):
		if r.inArray || r.inKeys {
			r.fail(r.line, errors.New("the JSON list is not closed; the file is truncated"))
		}
		r.endPages()
		if r.endExport(r.line); !r.started && len(r.ready) == 0 {
			r.warn("the list has no pins")
		}
		r.err = io.EOF
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader):
		r.err = api.Errorf(api.CodeInvalid, "the compressed file is corrupt or truncated at line %d: %w", r.line, err)
	case errors.Is(err, textfile.ErrNotText), errors.Is(err, textfile.ErrNotUTF8):
		r.err = api.Errorf(api.CodeInvalid, "%w", err)
	case errors.Is(err, api.ErrInvalid):
		r.err = err
	default:
		r.err = fmt.Errorf("read line %d: %w", r.line, err)
	}
}

func (r *Reader) queue(record Record) {
	r.releaseTitles()
	r.started = true
	r.ready = append(r.ready, record)
}

func (r *Reader) releaseTitles() {
	r.ready, r.titles = append(r.ready, r.titles...), nil
}

func (r *Reader) fail(line int, err error) { r.queue(Record{Line: line, Err: invalid(err)}) }

// failUnlessTitle reports an error for a line that names no pin. At the start of the input it holds
// the error back, and drops it if a header follows.
func (r *Reader) failUnlessTitle(line int, err error) {
	if r.started || len(r.titles) == maxTitleLines {
		r.fail(line, err)
		return
	}
	r.titles = append(r.titles, Record{Line: line, Err: invalid(err)})
}

// invalid wraps an error that has no API code with api.CodeInvalid. nil stays nil.
func invalid(err error) error {
	if _, ok := err.(*api.Error); ok || err == nil {
		return err
	}
	return api.Errorf(api.CodeInvalid, "%w", err)
}

func (r *Reader) warn(format string, args ...any) {
	const maxWarnings = 20
	if text := fmt.Sprintf(format, args...); len(r.warnings) < maxWarnings && !slices.Contains(r.warnings, text) {
		r.warnings = append(r.warnings, text)
	}
}
