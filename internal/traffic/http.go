package traffic

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Downloads is middleware that counts the responses for which next calls recorder.NoteDownload. It looks only at
// paths with one of the prefixes, so that other requests cost nothing.
func (c *Counter) Downloads(next http.Handler, prefixes ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, prefix := range prefixes {
			if strings.HasPrefix(r.URL.Path, prefix) {
				c.newResponse(w).serve(next, r)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// Gateway is middleware that counts every response: for its caller if it has credentials, else for the owner
// of the first owned name on the way to the content, and else as unattributed.
func (c *Counter) Gateway(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := c.newResponse(w)
		if by := caller.Of(r.Context()); auth.IsUnauthenticated(by) || by.Token == "" && by.User == "" {
			out.total.Store(&c.unattributed.served[download])
		} else {
			out.Download(r.Context())
		}
		out.serve(next, r)
	})
}

// response adds each write to a total at once, so that a long or aborted download counts as far as it got.
type response struct {
	recorder.Writer
	counter *Counter
	total   atomic.Pointer[atomic.Uint64] // nil if the response is not counted
}

func (c *Counter) newResponse(w http.ResponseWriter) *response {
	return &response{Writer: recorder.Writer{ResponseWriter: w}, counter: c}
}

func (w *response) serve(next http.Handler, r *http.Request) {
	if r.Method == http.MethodHead { // net/http discards a body, but reports it as written
		next.ServeHTTP(w.ResponseWriter, r)
		return
	}
	next.ServeHTTP(w, r.WithContext(recorder.WithMeter(r.Context(), w)))
}

// Download implements recorder.Meter.
func (w *response) Download(ctx context.Context) {
	namespace, by := caller.Of(ctx).In(), download
	if namespace == api.AllNamespaces {
		namespace = api.DefaultNamespace
	}
	if _, isLink := route.LinkOf(ctx); isLink {
		by = link
	}
	w.total.Store(w.counter.of(namespace, by))
}

// Site implements recorder.Meter. A response keeps its first payer, so pointing a name at another customer's
// does not pass the bill on.
func (w *response) Site(name string) {
	if w.total.Load() != &w.counter.unattributed.served[download] {
		return
	}
	if owner := w.counter.ownerOf(name); owner != "" {
		w.total.Store(w.counter.of(owner, site))
	}
}

func (w *response) Write(data []byte) (int, error) {
	n, err := w.Writer.Write(data)
	if total := w.total.Load(); total != nil {
		total.Add(uint64(n))
	}
	return n, err
}

// ReadFrom replaces that of recorder.Writer, which would bypass Write.
func (w *response) ReadFrom(r io.Reader) (int64, error) { return io.Copy(struct{ io.Writer }{w}, r) }
