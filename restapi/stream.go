package restapi

import (
	"encoding/json"
	"io"
	"iter"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
)

const (
	trailerError = "X-Stream-Error"      // message of the error that ended the stream; always sent, empty on success
	trailerCode  = "X-Stream-Error-Code" // API code of that error

	// headerEnd set to "true" in a request asks for a final endMark line; in a response it announces
	// one. Many proxies drop trailers, and HTTP/1.0 has none.
	headerEnd = "X-Stream-End"

	// maxPending bounds the bytes buffered in memory for a slow client.
	maxPending = 256 << 10
	// Lines are flushed once sendBytes are pending, or sendAfter has passed since the last flush.
	sendBytes = 32 << 10
	sendAfter = 2 * time.Millisecond
)

// endMark is the last line of a stream, if the client asked for it. No other stream object has an
// "end" field.
type endMark struct {
	End   bool       `json:"end"` // always true
	Error *errorBody `json:"error,omitempty"`
}

// stream responds with one JSON object per line, or 204 if there are none. An error before the
// first item gets its own HTTP status; see streamWriter for later ones.
func stream[T any](a *responder, w http.ResponseWriter, r *http.Request, items iter.Seq2[T, error], encode func(*encoder, T)) {
	out := a.newStreamWriter(w, r)
	defer out.close()
	var failed error
	for item, err := range items {
		if err == nil && r.Method == http.MethodHead {
			out.setHeaders()
			w.WriteHeader(http.StatusOK)
			return
		}
		if err == nil {
			err = writeItem(out, item, encode)
		}
		if err != nil {
			failed = err
			break // out.end may panic to abort the connection, which must not happen inside the iterator
		}
	}
	out.end(failed)
}

// streamWriter writes a streamed response, whose end is always explicit: an end mark if the client
// asked for one, a Content-Length if the response is buffered (an error then gets its own status),
// and otherwise trailers.
//
// INV-END: no client sees a clean end after an error. If it asked for neither the mark nor trailers
// (TE: trailers), its connection is aborted.
type streamWriter struct {
	a       *responder
	w       http.ResponseWriter
	r       *http.Request
	encoder *encoder
	mark    bool                // the client asked for a final line that marks the end (endMark)
	hold    bool                // buffer the entire response
	duplex  bool                // the client reads while it sends, so hold ends before the buffer is full
	array   bool                // send one JSON array instead of lines; requires hold
	spill   bool                // spool lines to a file instead of blocking on a slow client
	header  func(h http.Header) // optional; called before anything is sent
	trailer func(h http.Header) // optional; called to set further trailers

	buffered *spool.Spool // the buffered response; nil if empty
	lines    *lineSender  // nil until streaming starts
}

func (a *responder) newStreamWriter(w http.ResponseWriter, r *http.Request) *streamWriter {
	mark := r.Header.Get(headerEnd) == "true"
	return &streamWriter{a: a, w: w, r: r, encoder: newEncoder(), mark: mark, hold: !mark && !r.ProtoAtLeast(1, 1)}
}

// setHeaders sets the headers of a non-empty response.
func (o *streamWriter) setHeaders() {
	h := o.w.Header()
	h.Add("Vary", headerEnd)
	if o.mark {
		h.Set(headerEnd, "true")
	}
	if !o.hold {
		h.Add("Trailer", trailerError)
		h.Add("Trailer", trailerCode)
	}
	if o.header != nil {
		o.header(h)
	}
}

// begin starts streaming, with the lines that are buffered. The headers are sent with the first line.
func (o *streamWriter) begin() {
	if o.lines == nil {
		o.setHeaders()
		if o.spill && o.buffered == nil {
			o.buffered = o.a.spools.New(o.r.Context())
		}
		o.lines, o.buffered = newLineSender(o.w, o.buffered), nil
	}
}

// writeItem encodes value as the next line. It may block on a slow client, and fails if the client
// has disconnected.
func writeItem[T any](o *streamWriter, value T, encode func(*encoder, T)) error {
	e := o.encoder
	e.buf = e.buf[:0]
	if o.array && o.buffered.Len() > 0 {
		e.buf = append(e.buf, ',')
	}
	encode(e, value)
	if e.err != nil {
		return api.Errorf(api.CodeInternal, "encode the response: %w", e.err)
	}
	if !o.array {
		e.buf = append(e.buf, '\n')
	}
	if o.duplex && o.buffered.HalfFull() { // the other half takes new lines until the client has caught up
		o.hold = false
	}
	if o.hold {
		if o.buffered == nil {
			o.buffered = o.a.spools.New(o.r.Context())
		}
		_, err := o.buffered.Write(e.buf)
		return err
	}
	o.begin()
	return o.lines.add(e.buf)
}

// end finishes the response, reporting err if it is not nil.
func (o *streamWriter) end(err error) {
	e := api.AsError(err)
	if o.lines == nil {
		switch {
		case e != nil:
			o.a.fail(o.w, o.r, e)
		case o.array || o.buffered.Len() > 0:
			o.sendBuffered()
		default:
			o.w.WriteHeader(http.StatusNoContent)
		}
		return
	}
	if o.lines.close() != nil {
		panic(http.ErrAbortHandler) // lines were lost, and no error can be sent
	}
	if e != nil {
		e = o.a.lateError(o.w, o.r, e)
		if !o.mark && !readsTrailers(o.r) {
			panic(http.ErrAbortHandler)
		}
	}
	if o.mark {
		// A write fails only if the client has disconnected.
		_, _ = o.w.Write(markLine(e))
	}
	text, code := "", ""
	if e != nil {
		text, code = trailerText(e.Message), string(e.Code)
	}
	h := o.w.Header()
	h.Set(trailerError, text)
	h.Set(trailerCode, code)
	if o.trailer != nil {
		o.trailer(h)
	}
}

// sendBuffered sends the buffered response with a Content-Length.
func (o *streamWriter) sendBuffered() {
	before, after := "", ""
	switch {
	case o.array:
		before, after = "[", "]\n"
	case o.mark:
		after = string(markLine(nil))
	}
	if !o.array {
		o.setHeaders()
	}
	o.w.Header().Set("Content-Length", strconv.FormatInt(int64(len(before))+o.buffered.Len()+int64(len(after)), 10))
	_, err := io.WriteString(o.w, before)
	if err == nil && o.buffered != nil {
		o.buffered.End()
		_, err = io.Copy(struct{ io.Writer }{o.w}, o.buffered) // ReadFrom would allocate 32 KiB
	}
	if err == nil {
		_, err = io.WriteString(o.w, after)
	}
	if e := api.AsError(err); e != nil { // the client must see that the response is truncated
		o.a.log.Debug("cannot send a buffered response", "error", e.Message)
		panic(http.ErrAbortHandler)
	}
}

// close releases the buffers. It is safe to call after end.
func (o *streamWriter) close() {
	_ = o.lines.close() // streamWriter.end has already handled this error
	o.buffered.Close()
}

func markLine(e *api.Error) []byte {
	mark := endMark{End: true}
	if e != nil {
		mark.Error = &errorBody{Code: e.Code.HTTPStatus(), Message: e.Message, Reason: e.Code}
	}
	data, _ := json.Marshal(mark) // always encodes
	return append(data, '\n')
}

// readsTrailers reports whether the request has "TE: trailers".
func readsTrailers(r *http.Request) bool {
	for _, value := range r.Header.Values("Te") {
		for coding := range strings.SplitSeq(value, ",") {
			if name, _, _ := strings.Cut(coding, ";"); strings.EqualFold(strings.TrimSpace(name), "trailers") {
				return true
			}
		}
	}
	return false
}

// trailerText replaces control characters, which are not allowed in a header.
func trailerText(message string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x20 || r == 0x7f {
			return ' '
		}
		return r
	}, message)
}

// lineSender sends lines from its own goroutine while the caller produces the next ones. A line is
// flushed immediately after a quiet period and batched otherwise, because a flush costs as much as
// encoding several lines. The caller must call close.
type lineSender struct {
	w    http.ResponseWriter
	done chan struct{}

	mu      sync.Mutex
	more    sync.Cond // signalled when there is something to send, or on close
	drained sync.Cond // signalled when pending was emptied, or on failure
	pending []byte
	spilled *spool.Spool // overflow that follows pending; if nil, add blocks instead
	due     bool         // sendAfter has passed since the last flush
	closed  bool
	err     error // why sending failed
}

func newLineSender(w http.ResponseWriter, spilled *spool.Spool) *lineSender {
	l := &lineSender{w: w, spilled: spilled, done: make(chan struct{}), due: true}
	l.more.L, l.drained.L = &l.mu, &l.mu
	if spilled.Len() > 0 {
		l.pending, l.err = readSpool(spilled, nil)
	}
	go l.send() // lineSender.close waits for this goroutine
	return l
}

// add queues data, which ends with a newline. Without a spool, it blocks while the buffer is full.
func (l *lineSender) add(data []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.spilled != nil && l.err == nil && (len(l.pending) >= maxPending || l.spilled.Len() > 0) {
		_, err := l.spilled.Write(data)
		return err
	}
	for len(l.pending) >= maxPending && l.err == nil {
		l.drained.Wait()
	}
	if l.err != nil {
		return l.err
	}
	l.pending = append(l.pending, data...)
	if l.ready() {
		l.more.Signal()
	}
	return nil
}

// ready reports whether the sender should wake up. The caller holds mu.
func (l *lineSender) ready() bool {
	return l.closed || len(l.pending) >= sendBytes || l.due && len(l.pending) > 0
}

// close waits until everything is sent and returns the first error. It is idempotent and safe on nil.
func (l *lineSender) close() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	l.closed = true
	l.more.Signal()
	l.mu.Unlock()
	<-l.done
	l.spilled.Close()
	return l.err
}

// readSpool reads the next bytes of a non-empty spool, reusing buf if it is large enough.
func readSpool(from *spool.Spool, buf []byte) ([]byte, error) {
	if cap(buf) < maxPending {
		buf = make([]byte, maxPending)
	}
	n, err := from.Read(buf[:cap(buf)])
	return buf[:n], err
}

func (l *lineSender) send() {
	defer close(l.done)
	flusher := http.NewResponseController(l.w)
	timer := time.AfterFunc(sendAfter, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.due = true
		l.more.Signal()
	})
	defer timer.Stop()
	var taken []byte
	for {
		l.mu.Lock()
		for !l.ready() {
			l.more.Wait()
		}
		if len(l.pending) == 0 {
			l.mu.Unlock()
			return
		}
		taken, l.pending = l.pending, taken[:0]
		var err error
		if l.spilled.Len() > 0 {
			l.pending, err = readSpool(l.spilled, l.pending)
		}
		l.due = false
		l.drained.Signal()
		l.mu.Unlock()

		if err == nil {
			_, err = l.w.Write(taken)
		}
		if err == nil {
			err = flusher.Flush()
		}
		if err != nil {
			l.mu.Lock()
			l.err, l.pending = err, nil
			l.drained.Signal()
			l.mu.Unlock()
			return
		}
		timer.Reset(sendAfter)
	}
}
