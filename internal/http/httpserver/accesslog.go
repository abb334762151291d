package httpserver

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// logEntry collects the caller of a request for the access log. A nil entry discards it.
type logEntry struct{ caller atomic.Pointer[api.Caller] }

type logEntryKey struct{}

func withLogEntry(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), logEntryKey{}, &logEntry{}))
}

func entryOf(r *http.Request) *logEntry {
	entry, _ := r.Context().Value(logEntryKey{}).(*logEntry)
	return entry
}

func (e *logEntry) identify(caller api.Caller) {
	if e != nil && !auth.IsUnauthenticated(caller) {
		known := caller // a copy, so that caller moves to the heap only if there is an access log
		e.caller.Store(&known)
	}
}

// logAccess writes the access log line of a request. It shows the route's template and never the URL,
// which can hold secrets.
func (s *Server) logAccess(r *http.Request, rec *routeRecorder, took time.Duration) {
	var principal, namespace string
	if caller := entryOf(r).caller.Load(); caller != nil {
		principal, namespace = caller.Principal(), caller.In()
	}
	s.shared.AccessLog.LogAttrs(r.Context(), slog.LevelInfo, "request",
		slog.String("api", s.api.Name), slog.String("principal", principal), slog.String("namespace", namespace),
		slog.String("from", auth.Unauthenticated(r).From), slog.String("method", r.Method), slog.String("route", rec.route),
		slog.Int("status", rec.Status), slog.Int64("bytes", rec.Bytes), slog.Duration("duration", took))
}
