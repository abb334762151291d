package routing

import (
	"net/http"
	"strings"
)

const (
	// maxURL limits the path and query. Decoding base58 takes quadratic time.
	maxURL = 2048
	// maxAge is about the time in which the cluster notices a lost holder. boxo would allow 5 minutes,
	// and two days after an error.
	maxAge = "max-age=5"
)

// handler passes lookups to boxo's server, and refuses other requests without reading their bodies.
type handler struct {
	next          http.Handler
	authenticated bool
}

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/routing/v1/"), "/")
	w = &cacheWriter{ResponseWriter: w, cacheControl: h.cacheControl(kind)}
	// The gateway's 14 further lines of CORS headers would be as large as the records.
	w.Header().Del("Access-Control-Expose-Headers")
	w.Header().Set("Access-Control-Allow-Methods", "GET, HEAD, OPTIONS")
	if r.Method != http.MethodOptions {
		w.Header().Del("Access-Control-Allow-Headers")
	}
	switch {
	case r.Method == http.MethodOptions:
		w.WriteHeader(http.StatusNoContent)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		http.Error(w, "this router is read-only; pin content and publish names through the cluster's API", http.StatusNotImplemented)
	case kind != "providers" && kind != "peers" && kind != "ipns":
		http.Error(w, "this router serves only /routing/v1/providers/CID, /routing/v1/peers/ID and /routing/v1/ipns/NAME", http.StatusNotImplemented)
	case len(r.URL.Path)+len(r.URL.RawQuery) > maxURL:
		http.Error(w, "the URL is too long; look up one CID, peer ID or name", http.StatusRequestURITooLong)
	case r.Method == http.MethodHead:
		r = r.Clone(r.Context())
		r.Method = http.MethodGet // boxo has no such route; net/http drops the body
		fallthrough
	default:
		h.next.ServeHTTP(w, r)
	}
}

func (h handler) cacheControl(kind string) string {
	switch {
	case kind == "ipns":
		return "no-store" // the client caches a record for its TTL, to which an HTTP cache would add
	case h.authenticated:
		return "private, " + maxAge
	}
	return "public, " + maxAge
}

// cacheWriter replaces boxo's cache headers. It is no http.Flusher, because all records are known at once.
type cacheWriter struct {
	http.ResponseWriter
	cacheControl string // of a successful response
	begun        bool
}

func (w *cacheWriter) WriteHeader(status int) {
	w.begun = true
	header := w.Header()
	header.Del("Expires")
	header.Set("Cache-Control", w.cacheControl)
	if status >= http.StatusBadRequest { // boxo's errors quote the request and have no type
		header.Set("Cache-Control", "no-store")
		header.Set("Content-Type", "text/plain; charset=utf-8")
		header.Set("X-Content-Type-Options", "nosniff")
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *cacheWriter) Write(data []byte) (int, error) {
	if !w.begun {
		w.WriteHeader(http.StatusOK)
	}
	return w.ResponseWriter.Write(data)
}
