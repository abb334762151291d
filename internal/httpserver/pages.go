package httpserver

import (
	"net/http"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// What web pages of API.Pages may send, and read of the answers beside the body
// and a few plain headers. Browsers want names here, not "*", because these pages
// may also use credentials.
const (
	pageMethods = "GET, HEAD, POST, PUT, DELETE"
	pageReads   = "Retry-After, X-Chunked-Output, X-Cluster-Index, X-Content-Length, X-Request-Id, X-Stream-End, X-Stream-Error, X-Stream-Error-Code, X-Stream-Output, X-Total-Count"
	pageForgets = "600" // seconds after which a browser asks again
)

// welcome tells a browser that a page of API.Pages may read the answer, and answers
// what it asks before requests that a plain form could not make. No credentials come
// with that question, so nobody may be asked for them.
func (a *API) welcome(w http.ResponseWriter, r *http.Request) (answered bool) {
	if len(a.Pages) == 0 {
		return false
	}
	h := w.Header()
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if !slices.Contains(a.Pages, origin) {
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Credentials", "true")
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		h.Set("Access-Control-Expose-Headers", pageReads)
		return false
	}
	h.Add("Vary", "Access-Control-Request-Headers")
	h.Set("Access-Control-Allow-Methods", pageMethods)
	if wanted := r.Header.Values("Access-Control-Request-Headers"); len(wanted) > 0 {
		h.Set("Access-Control-Allow-Headers", strings.Join(wanted, ", "))
	}
	h.Set("Access-Control-Max-Age", pageForgets)
	w.WriteHeader(http.StatusNoContent)
	return true
}

// checkPage refuses requests of web pages from elsewhere. That a browser does not
// show them the answer would not be enough: the request would have been carried out.
func (a *API) checkPage(r *http.Request) *api.Error {
	origin := r.Header.Get("Origin")
	if origin == "" || slices.Contains(a.Pages, origin) {
		return nil
	}
	// A page that came without TLS may be anybody's. The other way round a proxy has
	// taken the TLS off.
	scheme, host, _ := strings.Cut(origin, "://")
	if canonicalHost(host) != canonicalHost(r.Host) || r.TLS != nil && scheme != "https" {
		return api.Errorf(api.CodeForbidden, "requests of web pages from %q are not accepted", origin)
	}
	return nil
}
