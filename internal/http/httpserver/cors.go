package httpserver

import (
	"net/http"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// CORS response headers. They list names instead of "*", which browsers do not accept for requests
// with credentials.
const (
	corsMethods        = "GET, HEAD, POST, PUT, PATCH, DELETE"
	corsExposedHeaders = "Retry-After, X-Chunked-Output, X-Cluster-Index, X-Content-Length, X-Request-Id, X-Stream-End, X-Stream-Error, " +
		"X-Cluster-Warning, X-Stream-Error-Code, X-Stream-Output, X-Total-Count, " +
		"Location, Tus-Extension, Tus-Max-Size, Tus-Resumable, Tus-Version, Upload-Expires, Upload-Length, Upload-Metadata, " +
		"Upload-Offset, X-Cluster-Cid, X-Cluster-Copies, X-Cluster-Ignored-Metadata, X-Cluster-Size"
	corsMaxAge = "600" // seconds for which a browser caches a preflight response
)

// handleCORS sets the CORS headers for allowed origins and responds to preflight requests. It must
// run before authentication, because preflights carry no credentials.
func (a *API) handleCORS(w http.ResponseWriter, r *http.Request) (answered bool) {
	if len(a.AllowedOrigins) == 0 {
		return false
	}
	h := w.Header()
	h.Add("Vary", "Origin")
	origin := r.Header.Get("Origin")
	if !slices.Contains(a.AllowedOrigins, origin) {
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Credentials", "true")
	return answerPreflight(w, r)
}

// allowAnyOrigin is like handleCORS for a request whose URL is its credential. Any page may send it,
// but without the credentials that the browser has stored.
func allowAnyOrigin(w http.ResponseWriter, r *http.Request) (answered bool) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	return answerPreflight(w, r)
}

// answerPreflight responds if r is a preflight request, and otherwise exposes the response headers.
func answerPreflight(w http.ResponseWriter, r *http.Request) (answered bool) {
	h := w.Header()
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		h.Set("Access-Control-Expose-Headers", corsExposedHeaders)
		return false
	}
	h.Add("Vary", "Access-Control-Request-Headers")
	h.Set("Access-Control-Allow-Methods", corsMethods)
	if wanted := r.Header.Values("Access-Control-Request-Headers"); len(wanted) > 0 {
		h.Set("Access-Control-Allow-Headers", strings.Join(wanted, ", "))
	}
	h.Set("Access-Control-Max-Age", corsMaxAge)
	w.WriteHeader(http.StatusNoContent)
	return true
}

// checkOrigin rejects cross-origin requests from origins that are not allowed. Omitting the CORS
// headers would only hide the response; the request would still be executed.
func (a *API) checkOrigin(r *http.Request) *api.Error {
	origin := r.Header.Get("Origin")
	if origin == "" || slices.Contains(a.AllowedOrigins, origin) {
		return nil
	}
	// An http origin on a TLS connection is not same-origin, because it could be forged. An https
	// origin on a plain connection is allowed: a proxy may terminate TLS.
	scheme, host, _ := strings.Cut(origin, "://")
	if auth.CanonicalHost(host) != auth.CanonicalHost(r.Host) || r.TLS != nil && scheme != "https" {
		return api.Errorf(api.CodeForbidden, "cross-origin requests from %q are not allowed", origin)
	}
	return nil
}
