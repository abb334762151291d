package dashboard

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"runtime/debug"
	"sync/atomic"
)

// apiURL is the address under which the client reaches the REST handler. It is never resolved.
const apiURL = "http://localhost"

type browserKey struct{}

// browserRequest ties calls to the API to the request of a browser.
type browserRequest struct {
	remoteAddr string
	warnings   *warnings
}

func withBrowser(ctx context.Context, b browserRequest) context.Context {
	return context.WithValue(ctx, browserKey{}, b)
}

// transport is an http.RoundTripper that calls a handler in this process and streams its response.
type transport struct {
	handler http.Handler
	logger  *slog.Logger
}

// RoundTrip calls the handler for the caller in the request's context.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	browser, _ := r.Context().Value(browserKey{}).(browserRequest)
	ctx, cancel := context.WithCancel(r.Context())
	reader, writer := io.Pipe()
	out := &pipeWriter{header: http.Header{}, body: writer, begun: make(chan struct{})}
	in := r.Clone(ctx)
	in.RemoteAddr, in.RequestURI, in.Body = browser.remoteAddr, r.URL.RequestURI(), http.NoBody
	if r.Body != nil && r.Body != http.NoBody {
		in.Body, in.ContentLength = requestBody{r.Body, out}, -1
	}
	context.AfterFunc(ctx, func() { writer.CloseWithError(context.Cause(ctx)) })
	done := make(chan struct{})
	go func() {
		defer close(done)
		t.serve(out, in)
	}()
	if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.WroteHeaders != nil {
		trace.WroteHeaders() // tells the client that a failed request may have taken effect
	}
	<-out.begun
	body := responseBody{reader, cancel, done}
	if ctx.Err() != nil {
		return nil, errors.Join(context.Cause(ctx), body.Close())
	}
	if browser.warnings != nil && !out.failed.Load() {
		browser.warnings.add(out.sent)
	}
	return &http.Response{StatusCode: out.status, Status: http.StatusText(out.status), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: out.sent, ContentLength: -1, Request: r, Body: body}, nil
}

// serve runs the handler and ends the response. Like net/http, it turns a panic into a broken response.
func (t transport) serve(w *pipeWriter, r *http.Request) {
	defer func() {
		cause := recover()
		if cause == nil {
			w.WriteHeader(http.StatusOK)
			w.body.Close()
			return
		}
		if err, _ := cause.(error); !errors.Is(err, http.ErrAbortHandler) {
			t.logger.Error("the REST handler panicked", "panic", cause, "stack", string(debug.Stack()))
		}
		w.WriteHeader(http.StatusInternalServerError)
		w.body.CloseWithError(io.ErrUnexpectedEOF)
	}()
	t.handler.ServeHTTP(w, r)
}

// pipeWriter is the http.ResponseWriter of an in-process request.
type pipeWriter struct {
	header http.Header
	body   *io.PipeWriter
	begun  chan struct{} // closed once status and sent are set
	status int
	sent   http.Header
	failed atomic.Bool // the status is an error
}

func (w *pipeWriter) Header() http.Header { return w.header }

func (w *pipeWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status, w.sent = status, w.header.Clone()
		w.failed.Store(status >= http.StatusBadRequest)
		close(w.begun)
	}
}

func (w *pipeWriter) Write(data []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(data)
}

// Flush sends the header. The body is not buffered.
func (w *pipeWriter) Flush() { w.WriteHeader(http.StatusOK) }

// requestBody ends once the response is an error, so that the handler does not drain a refused upload.
type requestBody struct {
	io.ReadCloser
	response *pipeWriter
}

func (b requestBody) Read(p []byte) (int, error) {
	if b.response.failed.Load() {
		return 0, io.ErrClosedPipe
	}
	return b.ReadCloser.Read(p)
}

// responseBody stops the handler when it is closed, and waits until it has returned.
type responseBody struct {
	*io.PipeReader
	cancel context.CancelFunc
	done   <-chan struct{}
}

func (b responseBody) Close() error {
	b.cancel()
	<-b.done
	return nil
}
