package restapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"iter"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

const mediaNDJSON = "application/x-ndjson"

// bulk serves POST /pins. Results are streamed in order while lines are still arriving. A client
// that does not read its results gets backpressure. Behind a proxy they are spooled until the last line.
func (s *server) bulk(w http.ResponseWriter, r *http.Request, q *query) {
	req := read(q, ops.BulkParams, ops.BulkRequest{})
	first, dry := max(req.FirstLine, 1), req.DryRun
	id, err := checkBulkHeaders(r)
	if err = cmp.Or(q.err, err); err == nil && dry && !s.catchUp(r.Context()) {
		err = errBehind
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header().Set("Connection", "close")
	control := http.NewResponseController(w)
	// Cancellation unblocks a pending read of the body.
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = control.SetReadDeadline(time.Unix(1, 0)) })()

	gate := newBodyGate(w, r)
	in := newBulkReader(gate, id, first)
	in.namespace = api.CallerOf(ctx).In()
	lines := permittedLines(api.CallerOf(ctx), chargedLines(ctx, in))
	var index uint64
	out := s.newStreamWriter(gate, r)
	defer out.close()
	defer gate.close()
	if out.spill = forwarded.Likely(r); !out.spill {
		gate.open()
	}
	out.hold = out.hold || !r.ProtoAtLeast(1, 1) // buffer for HTTP/1.0 clients, which do not read while they send
	if !out.spill && !out.hold && r.ProtoMajor == 1 && r.Header.Get("Expect") != "" {
		lines = headerFirst(out, lines)
	}
	out.header = func(h http.Header) {
		if !out.hold {
			h.Add("Trailer", headerIndex)
		}
		h.Set("Content-Type", mediaNDJSON)
	}
	out.trailer = func(h http.Header) { h.Set(headerIndex, strconv.FormatUint(index, 10)) }
	if dry {
		err = sendAll(out, cancel, s.service.PreviewUnpins(ctx, s.dryRunLines(ctx, lines)), in.encodePreview)
	} else {
		err = sendAll(out, cancel, s.service.Bulk(ctx, lines), func(e *encoder, result api.BulkResult) {
			index = max(index, result.Index)
			result.Warning = strings.TrimSpace(result.Warning + " " + in.takeWarning(result.Line))
			e.bulkResult(result)
		})
	}
	if refusal, ok := errors.AsType[*api.Error](context.Cause(ctx)); ok { // as when its access was withdrawn
		err = refusal
	} else if err == nil {
		err = errors.Join(in.err, ctx.Err())
	}
	gate.open()
	out.end(err)
}

// headerFirst yields lines, and sends the response's header before the first one. After "Expect: 100-continue",
// net/http cannot send the header of an HTTP/1 response while a read of the body is blocked, and the client may be
// waiting for its first result.
func headerFirst(out *streamWriter, lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		send := sync.OnceFunc(func() {
			out.begin()
			_ = http.NewResponseController(out.w).Flush() // the first result fails too
		})
		for line := range lines {
			if send(); !yield(line) {
				return
			}
		}
	}
}

// checkBulkHeaders returns the idempotency key of a bulk write, or why its headers are wrong.
func checkBulkHeaders(r *http.Request) (key string, err error) {
	if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != mediaNDJSON {
		return "", api.Errorf(api.CodeInvalid, "the body must be %s: one JSON object per line", mediaNDJSON)
	}
	return requestKey(r)
}

// sendAll streams results. If sending fails, it calls stop to abort reading the body.
func sendAll[T any](out *streamWriter, stop context.CancelFunc, results iter.Seq[T], encode func(*encoder, T)) error {
	for result := range results {
		if err := writeItem(out, result, encode); err != nil {
			stop()
			return err
		}
	}
	return nil
}

// dryRunLines yields the lines of a dry run with their paths resolved. Lines that pin get an error,
// since only unpins can be previewed.
func (s *server) dryRunLines(ctx context.Context, lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		for line := range lines {
			switch {
			case line.Err != nil:
			case !line.Unpin:
				line.Err = api.Errorf(api.CodeInvalid, "dry-run supports only unpin lines, and this line is a pin")
			case !line.Cid.Defined():
				found, err := s.service.Resolve(ctx, line.Path)
				line.Cid, line.Err = found, api.AsError(err)
			}
			if !yield(line) {
				return
			}
		}
	}
}

// encodePreview writes the preview of a line, or its error.
func (b *bulkReader) encodePreview(e *encoder, p api.UnpinPreview) {
	warning := b.takeWarning(p.Line)
	if p.Err != nil {
		e.bulkResult(api.BulkResult{Line: p.Line, Cid: p.Cid, Err: p.Err})
		return
	}
	e.value(p)
	e.warning(warning)
}

// warning adds a warning, if there is one, to the object that was written last.
func (e *encoder) warning(text string) {
	if text != "" && e.err == nil {
		e.buf = append(e.buf[:len(e.buf)-1], `,"warning":`...)
		e.text(text)
		e.raw("}")
	}
}

// bulkError is the result of a failed line.
type bulkError struct {
	Error errorBody `json:"error"`
	Line  int       `json:"line"`
	Cid   api.Cid   `json:"cid"` // null if the line has no CID
}

// bulkResult writes the pin of a line, or its error.
func (e *encoder) bulkResult(r api.BulkResult) {
	if r.Err == nil {
		e.pin(r.Pin)
		e.warning(r.Warning)
		return
	}
	e.value(bulkError{errorBody{Code: r.Err.Code.HTTPStatus(), Message: r.Err.Message, Reason: r.Err.Code, Confirm: r.Err.Confirm}, r.Line,
		r.Cid})
}

// The estimated memory of a bulk write, in bytes.
const (
	lineMemory     = 1 << 10 // a line with its result, besides its text
	metadataMemory = 64      // an entry of a line's metadata
	chunksMemory   = 8 << 20 // the chunks in flight
)

// chargedLines yields the lines of in, and takes memory for those that can be queued or in flight at once.
func chargedLines(ctx context.Context, in *bulkReader) iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		var peak share.Peak
		var recent [api.MaxBulkChunk]int64 // the memory of the last lines
		var count, queued, total int64
		for line := range in.lines() {
			memory, oldest := int64(lineMemory+2*in.size+metadataMemory*len(line.Options.Metadata)), &recent[count%api.MaxBulkChunk]
			count, queued, total, *oldest = count+1, queued+memory-*oldest, total+memory, memory
			if in.err = peak.Raise(ctx, min(total, queued+chunksMemory)); in.err != nil || !yield(line) {
				return
			}
		}
	}
}

// bulkReader splits a request body into bulk lines.
type bulkReader struct {
	in   *bufio.Reader
	id   string // idempotency key of the request
	size int    // bytes of the last line
	next int    // number of the next line
	err  error  // error reading the body
	// inLongLine is set after a line was refused for its length, while its end is still unread.
	inLongLine bool
	namespace  string // in which the lines act

	mu       sync.Mutex
	warnings map[int]string // about the lines whose results are not sent yet, by number
}

// takeWarning returns the warning about the text of a line, or "". It may be called while lines are read.
func (b *bulkReader) takeWarning(line int) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer delete(b.warnings, line)
	return b.warnings[line]
}

func (b *bulkReader) warn(line int, text string) {
	if text != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.warnings[line] = text
	}
}

func newBulkReader(body io.Reader, id string, first int) *bulkReader {
	return &bulkReader{in: bufio.NewReaderSize(body, api.MaxBulkLine), id: id, next: first, warnings: map[int]string{}}
}

// lines yields the lines of the body, once. Blank lines are numbered but skipped.
func (b *bulkReader) lines() iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		var line api.BulkLine // reused, because it escapes to the heap
		for {
			data, tooLong, err := b.read()
			line = api.BulkLine{Line: b.next}
			b.next, b.size = b.next+1, len(data)
			data = bytes.TrimSpace(bytes.TrimPrefix(data, []byte("\ufeff"))) // byte order mark
			switch {
			case tooLong:
				line.Err = api.Errorf(api.CodeTooLarge, "the line exceeds %d bytes", api.MaxBulkLine)
			case len(data) > 0 && err == nil:
				line.RequestID = b.requestID(line.Line, data)
				line.Err = api.AsError(b.decode(data, &line))
			}
			if (tooLong || len(data) > 0 && err == nil) && !yield(line) {
				return
			}
			if err != nil {
				if errors.Is(err, errBodyPaused) {
					b.err = err
				} else if !errors.Is(err, io.EOF) {
					b.err = api.Errorf(api.CodeInvalid, "read line %d of the body: %w", line.Line, err)
				}
				return
			}
		}
	}
}

// decode reads a line, and refuses or warns of its fields without effect.
func (b *bulkReader) decode(data []byte, line *api.BulkLine) error {
	if err := reported.UnmarshalBulkLine(data, line); err != nil {
		return err
	}
	if line.Unpin {
		return ignored.OfUnpin(data)
	}
	warning, err := ignored.OfPin(data, b.namespace)
	b.warn(line.Line, warning)
	return err
}

// read returns the next line. The last line needs no newline; io.EOF follows on the next call. A line
// that is too long is reported at the limit, and the next call skips its rest.
func (b *bulkReader) read() (data []byte, tooLong bool, err error) {
	for b.inLongLine {
		_, err = b.in.ReadSlice('\n')
		b.inLongLine = errors.Is(err, bufio.ErrBufferFull)
	}
	if err != nil {
		return nil, false, err
	}
	data, err = b.in.ReadSlice('\n')
	if b.inLongLine = errors.Is(err, bufio.ErrBufferFull); b.inLongLine || errors.Is(err, io.EOF) && len(data) > 0 {
		err = nil
	}
	return data, b.inLongLine, err
}

// requestID derives a 32-character request ID from the request's key and the line's number and content.
func (b *bulkReader) requestID(line int, data []byte) string {
	text := make([]byte, 0, 512)
	text = append(text, b.id...)
	text = strconv.AppendInt(append(text, '\n'), int64(line), 10)
	text = append(append(text, '\n'), data...)
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}
