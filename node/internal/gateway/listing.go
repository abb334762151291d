package gateway

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

// relativeListings is middleware that keeps the links in boxo's generated pages below the path prefix of
// a reverse proxy. It never changes stored content.
func relativeListings(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !forwarded.Announced(r) || !strings.HasSuffix(r.URL.Path, "/") {
			next.ServeHTTP(w, r)
			return
		}
		out := &listingWriter{ResponseWriter: w, request: r.Clone(r.Context())} // boxo changes the path
		next.ServeHTTP(out, r)
		if out.pending.Len() > 0 {
			_ = out.send(out.pending.Len()) // fails only if the client has disconnected
		}
	})
}

// listingWriter rewrites a generated page line by line.
type listingWriter struct {
	http.ResponseWriter
	request *http.Request
	pending bytes.Buffer // the incomplete last line
}

func (w *listingWriter) Write(p []byte) (int, error) {
	if etag := w.Header().Get("Etag"); !strings.HasPrefix(etag, `"DirIndex-`) && !strings.HasPrefix(etag, `"DagIndex-`) {
		return w.ResponseWriter.Write(p)
	}
	complete := w.pending.Len()
	w.pending.Write(p)
	if end := bytes.LastIndexByte(p, '\n'); end >= 0 {
		return len(p), w.send(complete + end + 1)
	}
	return len(p), nil
}

func (w *listingWriter) send(n int) error {
	lines := w.pending.Next(n)
	for _, below := range []string{"ipfs/", "ipns/"} {
		lines = forwarded.RewriteLinks(w.request, lines, below, "href")
	}
	_, err := w.ResponseWriter.Write(lines)
	return err
}

// Unwrap supports http.ResponseController.
func (w *listingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
