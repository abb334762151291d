package httpserver

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

const mediaEvents = "text/event-stream"

// keepReconnecting is middleware for an EventSource, which gives up for good on any status but 200.
// It sends a temporary refusal as a stream with one error event, after which the client reconnects.
func (a API) keepReconnecting(next http.Handler) http.Handler {
	if a.Endless == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || !a.Endless(r) || !strings.HasPrefix(r.Header.Get("Accept"), mediaEvents) {
			next.ServeHTTP(w, r)
			return
		}
		out := &refusalWriter{ResponseWriter: w}
		if next.ServeHTTP(out, r); out.refusal == nil {
			return
		}
		h := w.Header()
		h.Del("Content-Length")
		h.Set("Content-Type", mediaEvents)
		h.Set("Cache-Control", "no-store")
		seconds, _ := strconv.Atoi(h.Get("Retry-After"))
		// Without the ID, the event could reset the client's position. A write fails only if the client has disconnected.
		_, _ = fmt.Fprintf(w, "retry: %d\nid: %s\nevent: error\ndata: %s\n\n",
			1000*max(1, seconds), r.Header.Get("Last-Event-ID"), bytes.TrimSpace(out.refusal.Bytes()))
	})
}

// refusalWriter keeps back a response that asks the client to try again.
type refusalWriter struct {
	http.ResponseWriter
	refusal *bytes.Buffer // its body; nil for any other response
}

func (w *refusalWriter) WriteHeader(status int) {
	switch status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		w.refusal = new(bytes.Buffer)
	default:
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *refusalWriter) Write(p []byte) (int, error) {
	if w.refusal != nil {
		return w.refusal.Write(p)
	}
	return w.ResponseWriter.Write(p)
}

// FlushError sends buffered data to the client, unless the response is kept back.
func (w *refusalWriter) FlushError() error {
	if w.refusal != nil {
		return nil
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap supports http.ResponseController.
func (w *refusalWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
