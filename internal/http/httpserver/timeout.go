package httpserver

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Timeouts abort requests whose client has stopped sending or receiving. They do not limit how long
// a handler runs or stays silent.
type Timeouts struct {
	// Idle is how long a client may receive none of a response. The default is a minute.
	Idle time.Duration
	// Pause is how long one read of a request body may block. The default is Idle.
	Pause time.Duration
	// Trickle is the total time that reads may block for each trickleBytes of a request body. The
	// default is the larger of 10*Idle and 2*Pause.
	Trickle time.Duration
	// Drain is how long to wait for the part of a body that the handler did not read. The default is 10
	// seconds.
	Drain time.Duration
}

// trickleBytes is how many bytes of a request body a client must send within Timeouts.Trickle.
const trickleBytes = 64 << 10

func (t Timeouts) orDefaults() Timeouts {
	if t.Idle <= 0 {
		t.Idle = time.Minute
	}
	if t.Pause <= 0 {
		t.Pause = t.Idle
	}
	if t.Trickle <= 0 {
		t.Trickle = max(10*t.Idle, 2*t.Pause)
	}
	if t.Drain <= 0 {
		t.Drain = 10 * time.Second
	}
	return t
}

// wrap is middleware that applies the timeouts, except the body timeouts of requests that
// noBodyTimeout selects. HTTP/1 write deadlines are handled by conn. An HTTP/2 stream can stall
// while its connection does not, so each gets its own.
func (t Timeouts) wrap(noBodyTimeout func(*http.Request) bool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http2 := r.ProtoMajor >= 2
		hasBody := r.Body != nil && r.Body != http.NoBody
		if !http2 && !hasBody {
			next.ServeHTTP(w, r)
			return
		}
		control := http.NewResponseController(w)
		b := &timeoutBody{ReadCloser: r.Body, control: control, timeouts: t, noTimeout: noBodyTimeout != nil && noBodyTimeout(r)}
		b.ended.Store(!hasBody)
		defer func() {
			if http2 {
				_ = control.SetWriteDeadline(time.Now().Add(t.Idle)) // for the final flush
			} else if c := connOf(r); c != nil && !b.ended.Load() {
				_ = c.beginDrain(time.Now().Add(t.Drain))
			}
		}()
		copied := r.WithContext(r.Context()) // a copy, because the server inspects the original body afterwards
		if hasBody {
			copied.Body = b
			if contentType := r.Header.Get("Content-Type"); strings.HasPrefix(contentType, "multipart/") {
				copied.Body = newFormBody(b, contentType)
			}
		}
		next.ServeHTTP(&timeoutWriter{ResponseWriter: w, control: control, body: b, http2: http2, timeouts: t}, copied)
	})
}

// timeoutBody is a request body whose reads time out. The deadline is set only during a read: after
// the end of the body the server keeps reading to detect a disconnect, and would mistake a timeout for one.
type timeoutBody struct {
	io.ReadCloser
	control   *http.ResponseController
	timeouts  Timeouts
	noTimeout bool
	ended     atomic.Bool // the body has been read to its end
	reading   atomic.Bool
	deadline  atomic.Pointer[time.Time] // read deadline set by the handler; nil or zero if none
	waited    time.Duration             // time that reads have blocked since the count in received was reset
	received  int                       // bytes read; reset on reaching trickleBytes
}

func (b *timeoutBody) Read(p []byte) (int, error) {
	if b.noTimeout || b.ended.Load() {
		n, err := b.ReadCloser.Read(p)
		if err != nil {
			b.ended.Store(true)
		}
		return n, err
	}
	b.reading.Store(true)
	begun := time.Now()
	deadline := begun.Add(min(b.timeouts.Pause, b.timeouts.Trickle-b.waited))
	if by := b.deadline.Load(); by != nil && !by.IsZero() && by.Before(deadline) {
		deadline = *by
	}
	_ = b.control.SetReadDeadline(deadline)
	n, err := b.ReadCloser.Read(p)
	late := errors.Is(err, os.ErrDeadlineExceeded)
	if !late {
		_ = b.control.SetReadDeadline(time.Time{})
	}
	b.reading.Store(false)
	b.waited += time.Since(begun)
	if b.received += n; b.received >= trickleBytes {
		b.waited, b.received = 0, 0
	} else if err == nil && b.waited >= b.timeouts.Trickle {
		err, late = os.ErrDeadlineExceeded, true
	}
	if late {
		err = api.Errorf(api.CodeInvalid, "request aborted: the client sent little or no data for %s; "+
			"avoid such pauses, or raise http.upload_pause (now %s)",
			max(time.Since(begun), b.waited).Round(time.Second), b.timeouts.Pause)
	}
	// Only EOF ends the body: after other errors the server still tries to drain it.
	if errors.Is(err, io.EOF) {
		b.ended.Store(true)
	}
	return n, err
}

// timeoutWriter is a ResponseWriter that applies the timeouts to writes.
type timeoutWriter struct {
	http.ResponseWriter
	control  *http.ResponseController
	body     *timeoutBody
	http2    bool
	duplex   atomic.Bool
	timeouts Timeouts
}

// Unwrap supports http.ResponseController.
func (w *timeoutWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// EnableFullDuplex lets a handler write while it is still reading the body.
func (w *timeoutWriter) EnableFullDuplex() error {
	err := w.control.EnableFullDuplex()
	w.duplex.Store(err == nil)
	return err
}

// SetReadDeadline lets a handler set a deadline earlier than the body timeouts.
func (w *timeoutWriter) SetReadDeadline(t time.Time) error {
	w.body.deadline.Store(&t)
	return w.control.SetReadDeadline(t)
}

// Write writes p in chunks, each subject to the idle timeout.
func (w *timeoutWriter) Write(p []byte) (int, error) {
	written := 0
	for {
		chunk := p[written:min(len(p), written+writeChunk)]
		stop := w.setDeadline()
		n, err := w.ResponseWriter.Write(chunk)
		stop()
		written += n
		if err != nil || written == len(p) {
			return written, err
		}
	}
}

// FlushError sends buffered data to the client.
func (w *timeoutWriter) FlushError() error {
	defer w.setDeadline()()
	return w.control.Flush()
}

// Flush implements http.Flusher.
func (w *timeoutWriter) Flush() { _ = w.FlushError() }

// setDeadline sets the deadline for one write and returns a function that clears it. Without full
// duplex, an HTTP/1 server drains the request body before it writes, so that needs a read deadline.
func (w *timeoutWriter) setDeadline() (stop func()) {
	switch {
	case w.http2:
		_ = w.control.SetWriteDeadline(time.Now().Add(w.timeouts.Idle))
		return func() { _ = w.control.SetWriteDeadline(time.Time{}) }
	case !w.duplex.Load() && !w.body.ended.Load() && !w.body.reading.Load():
		_ = w.control.SetReadDeadline(time.Now().Add(w.timeouts.Drain))
		return func() { _ = w.control.SetReadDeadline(time.Time{}) }
	}
	return func() {}
}
