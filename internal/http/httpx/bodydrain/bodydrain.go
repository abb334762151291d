package bodydrain

import (
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Limits on discarding the rest of a body after an early response. They matter only for clients
// that send everything before they read.
const (
	maxBytes = 1 << 30
	maxTime  = 30 * time.Second
	maxIdle  = 5 * time.Second // per read
	// maxProxyIdle is short because nginx stops sending at the response, and then waits for its end.
	maxProxyIdle = 500 * time.Millisecond
)

// Handler is middleware that lets next respond before it has read the request body. Closing a
// connection with incoming data resets it, which can discard the response, so Handler first reads
// the rest of the body, within limits.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, nested := r.Body.(*body); nested || r.Body == nil || r.Body == http.NoBody || r.ContentLength == 0 {
			next.ServeHTTP(w, r)
			return
		}
		control := http.NewResponseController(w)
		_ = control.EnableFullDuplex() // HTTP/2 is always full duplex
		b := &body{ReadCloser: r.Body, expectsContinue: r.Header.Get("Expect") != ""}
		own := *r
		own.Body = b
		returned := false
		defer func() { b.drain(r, control, returned) }()
		out := &closingWriter{ResponseWriter: w, body: b, long: r.ContentLength < 0 || r.ContentLength > shortBody}
		next.ServeHTTP(out, &own)
		out.complete()
		returned = true
	})
}

// Wrap replaces the body of r, if it has one. A Handler further in still leaves the draining to the outer one.
func Wrap(r *http.Request, wrap func(io.ReadCloser) io.ReadCloser) {
	if _, drained := r.Body.(*body); drained {
		r.Body = &body{ReadCloser: wrap(r.Body)}
	} else if r.Body != nil && r.Body != http.NoBody {
		r.Body = wrap(r.Body)
	}
}

// body records whether reading a request body has started and whether it reached EOF.
type body struct {
	io.ReadCloser
	ended           atomic.Bool
	expectsContinue bool        // the client waits for 100 Continue
	begun           atomic.Bool // Read was called, which sends 100 Continue
}

func (b *body) Read(p []byte) (int, error) {
	b.begun.Store(true)
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		b.ended.Store(true)
	}
	return n, err
}

// Close does nothing, so that the rest can be drained. The server closes the body.
func (b *body) Close() error { return nil }

// drain discards the rest of the body, first flushing the response if flush is set.
func (b *body) drain(r *http.Request, control *http.ResponseController, flush bool) {
	if b.ended.Load() {
		return
	}
	share.Of(r.Context()).Handled()
	if flush && control.Flush() != nil {
		return
	}
	if b.expectsContinue && !b.begun.Load() {
		return // the client will see the response and not send the body
	}
	idle := maxIdle
	if flush && (forwarded.Announced(r) || forwarded.Nginx(r)) {
		idle = maxProxyIdle
	}
	last := time.Now().Add(maxTime)
	buf := make([]byte, 32<<10)
	for left := maxBytes; left > 0; {
		deadline := time.Now().Add(idle)
		if deadline.After(last) {
			deadline = last
		}
		if time.Now().After(last) { // an HTTP/2 stream ignores its deadline while data is buffered
			return
		}
		_ = control.SetReadDeadline(deadline)
		n, err := b.Read(buf)
		if err != nil {
			return
		}
		left -= n
	}
}

// closingWriter adds "Connection: close" to a response that starts before the end of the body.
// Reusing such a connection makes net/http panic with "invalid concurrent Body.Read call".
//
// It also gives the error for a long body a Content-Length. Otherwise the response would end only after the drain.
type closingWriter struct {
	http.ResponseWriter
	body  *body
	begun bool
	long  bool // the body may exceed shortBody

	heldStatus int // of an error that is not sent yet, or 0
	held       []byte
}

// Sizes in bytes.
const (
	maxHeld   = 4 << 10   // of the longest error that gets a Content-Length
	shortBody = 256 << 10 // of a request that is drained quickly, so its error keeps its trailers, as in Kubo
)

func (c *closingWriter) WriteHeader(status int) {
	if !c.begun && status >= http.StatusOK {
		c.begun = true
		if !c.body.ended.Load() {
			c.Header().Set("Connection", "close")
			if c.long && status >= http.StatusBadRequest && c.Header().Get("Content-Length") == "" {
				c.heldStatus = status
			}
		}
	}
	if c.heldStatus == 0 {
		c.ResponseWriter.WriteHeader(status)
	}
}

func (c *closingWriter) Write(data []byte) (int, error) {
	if !c.begun {
		c.WriteHeader(http.StatusOK)
	}
	if c.heldStatus != 0 && len(c.held)+len(data) <= maxHeld {
		c.held = append(c.held, data...)
		return len(data), nil
	}
	c.release()
	return c.ResponseWriter.Write(data)
}

// FlushError supports http.ResponseController. A held error waits for the handler to return.
func (c *closingWriter) FlushError() error {
	if c.heldStatus != 0 {
		return nil
	}
	return http.NewResponseController(c.ResponseWriter).Flush()
}

// complete sends a held error, which the handler has finished.
func (c *closingWriter) complete() {
	if c.heldStatus != 0 {
		c.Header().Del("Trailer")
		c.Header().Set("Content-Length", strconv.Itoa(len(c.held)))
		c.release()
	}
}

func (c *closingWriter) release() {
	if c.heldStatus != 0 {
		c.ResponseWriter.WriteHeader(c.heldStatus)
		_, _ = c.ResponseWriter.Write(c.held) // the client may have disconnected
		c.heldStatus, c.held = 0, nil
	}
}

// Unwrap supports http.ResponseController.
func (c *closingWriter) Unwrap() http.ResponseWriter { return c.ResponseWriter }
