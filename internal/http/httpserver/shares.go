package httpserver

import (
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/bodydrain"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// The estimated memory of a request before its handler runs.
const (
	requestMemory = 64 << 10 // bytes of goroutines and connection buffers
	headerMemory  = 128      // bytes per header field
	targetFactor  = 8        // multiple of the URL's length: handlers parse and copy the query
)

// limitShares is middleware that keeps each namespace within its share of the memory and of the connections.
// It runs after authentication. Health checks are exempt.
func (s *Server) limitShares(next http.Handler) http.Handler {
	if s.shared.Memory == nil || len(s.listeners) == 0 {
		return next
	}
	// Behind a reverse proxy all requests come from one address.
	slots := share.NewSlots("open requests", int64(max(1, s.listeners[0].limits.PerAddress*2/3)))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.api.Open != nil && s.api.Open(r) {
			next.ServeHTTP(w, r)
			return
		}
		ctx, request := share.Begin(r.Context(), s.shared.Memory, slots)
		defer request.End()
		s.unadmitted.recharge(r, 0)
		out := &shareWriter{ResponseWriter: w, request: request, api: &s.api}
		if s.admit(ctx, request, r) == nil {
			r = r.WithContext(ctx)
			bodydrain.Wrap(r, func(body io.ReadCloser) io.ReadCloser { return request.Body(ctx, body) })
			next.ServeHTTP(out, r)
		}
		out.finish()
	})
}

// admit takes what a request needs to start.
func (s *Server) admit(ctx context.Context, request *share.Request, r *http.Request) error {
	if by := caller.Of(ctx); !auth.IsUnauthenticated(by) {
		if err := request.Identify(by.In()); err != nil {
			return err
		}
	}
	memory := requestMemory + targetFactor*len(r.RequestURI) + fieldsMemory(r)
	if err := request.HoldNow(int64(memory)); err != nil || s.api.Memory == nil {
		return err
	}
	return request.Hold(ctx, s.api.Memory(r))
}

// fieldsMemory estimates the bytes of a request's header fields.
func fieldsMemory(r *http.Request) (memory int) {
	for name, values := range r.Header {
		for _, value := range values {
			memory += headerMemory + len(name) + len(value)
		}
	}
	return memory
}

// shareWriter replaces the response to a refused request, whatever its handler made of the error.
type shareWriter struct {
	http.ResponseWriter
	request         *share.Request
	api             *API
	begun, replaced bool
	wrote           bool
}

// begin reports whether the handler's response is to be sent. Otherwise it has sent the refusal.
func (w *shareWriter) begin() bool {
	if refusal := w.request.Refusal(); !w.begun && refusal != nil {
		w.replaced = true
		for name := range w.Header() { // the others describe the content, or allow caching it
			if !strings.HasPrefix(name, "Access-Control-") && name != "Vary" && name != "X-Request-Id" {
				w.Header().Del(name)
			}
		}
		if refusal.Code == api.CodeRateLimited || refusal.Code == api.CodeUnavailable {
			w.api.reportRefused(RefusedClientLimit)
			w.Header().Set("Retry-After", "1")
		}
		w.api.Deny(w.ResponseWriter, refusal)
		_ = http.NewResponseController(w.ResponseWriter).Flush() // the handler may abort the connection
	}
	w.begun = true
	return !w.replaced
}

// finish sends a refusal, or breaks the connection if the response had begun (INV-END).
func (w *shareWriter) finish() {
	if w.request.Refusal() != nil && w.begin() {
		w.Flush()
		panic(http.ErrAbortHandler)
	}
}

func (w *shareWriter) WriteHeader(status int) {
	if status < http.StatusOK || w.begin() {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *shareWriter) Write(data []byte) (int, error) {
	if !w.begin() {
		return len(data), nil
	}
	if w.wrote { // most responses are one write, with nothing left to compute
		w.request.Yield()
	}
	w.wrote = true
	return w.ResponseWriter.Write(data)
}

// ReadFrom preserves the fast path of the wrapped writer.
func (w *shareWriter) ReadFrom(r io.Reader) (int64, error) {
	if !w.begin() {
		return 0, w.request.Refusal()
	}
	return io.Copy(w.ResponseWriter, r)
}

// FlushError sends buffered data to the client.
func (w *shareWriter) FlushError() error {
	w.begin()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher.
func (w *shareWriter) Flush() { _ = w.FlushError() }

// Unwrap supports http.ResponseController.
func (w *shareWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
