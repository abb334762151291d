package dashboard

import (
	"mime"
	"net/http"
	"strings"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
	downloadPolicy = "sandbox; default-src 'none'; frame-ancestors 'none'"
)

func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", pagePolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin") // no-referrer would make browsers send "Origin: null" with forms
	h.Set("Cache-Control", "no-store")
}

// setDownloadHeaders makes a browser save the response as a file and never display it.
func setDownloadHeaders(h http.Header, filename string) {
	filename = strings.Map(func(r rune) rune {
		if r == '/' || r == '\\' || !unicode.IsPrint(r) {
			return '_'
		}
		return r
	}, filename)
	h.Set("Content-Security-Policy", downloadPolicy)
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": filename}))
}

// checkOrigin lets other origins link to a page and nothing else. SameSite cookies are not enough: the
// gateway serves untrusted pages on another port of this host, which is the same site.
func (d *dashboard) checkOrigin(r *http.Request) error {
	if len(r.Header.Values("Webhook-Signature")) > 0 { // as in route.Admit, which does not see this request's header
		return api.Errorf(api.CodeForbidden, "a webhook cannot be delivered to a peer")
	}
	site, destination := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Sec-Fetch-Dest")
	embedded := site != "" && site != "same-origin" && site != "none" && destination != "document"
	if embedded || d.origins.Check(r) != nil {
		return api.Errorf(api.CodeForbidden, "this request came from another web page and was refused; open the dashboard and repeat it there")
	}
	return nil
}
