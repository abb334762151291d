package httpserver

import (
	"net/http"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

func isDownloadLink(r *http.Request) bool {
	return strings.HasPrefix(r.URL.EscapedPath(), api.DownloadLinkPrefix)
}

// serveLink serves a download link, from any Host and Origin, within the limits of its namespace.
func (g *guard) serveLink(w http.ResponseWriter, r *http.Request) {
	if allowAnyOrigin(w, r) {
		return
	}
	w.Header().Add("Access-Control-Expose-Headers", "Accept-Ranges, Content-Disposition, Content-Range, Etag")
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.Header().Set("X-Robots-Tag", "noindex")
	token, caller, err := g.auth.AuthenticateLink(r)
	if err != nil {
		if err.Code == api.CodeForbidden {
			g.api.reportRefused(RefusedCredentials)
		}
		g.api.Deny(w, err)
		return
	}
	r = g.as(r.WithContext(route.WithLink(r.Context(), token.DownloadLink())), caller)
	if refusal := g.auth.CountRequest(caller); refusal != nil {
		g.refuse(w, r, refusal, RefusedRate)
		return
	}
	g.serveWhileValid(w, r, func() *api.Error { return g.auth.RecheckLink(token) }, g.next, g.api.Deny)
}
