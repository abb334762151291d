package gateway

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ipfs/boxo/namesys"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
)

// domainCheckPath is where a TLS proxy asks whether it may get a certificate for a domain. It is on the gateway
// because it must work whenever the sites do: without a leader, and with the same credentials.
const domainCheckPath = "/.well-known/holdfast/domain"

// withDomainCheck serves domainCheckPath on every host, so that no site can answer in its place.
func (c Config) withDomainCheck(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != domainCheckPath {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		domain := r.URL.Query().Get("domain")
		name, err := api.ParseIPNSName(domain)
		switch {
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			w.Header().Set("Allow", "GET, HEAD")
			http.Error(w, "use GET", http.StatusMethodNotAllowed)
		case err != nil || !api.IsDNSLink(name) || strings.Contains(domain, "/"):
			http.Error(w, "the parameter domain must be a host name in ASCII, without a scheme or port, such as ?domain=www.example.org", http.StatusBadRequest)
		case !c.servesDomain(r.Context(), name):
			http.Error(w, fmt.Sprintf("%s is not a site of this cluster; its owner adds it with 'cluster-ctl follow add %[1]s --wait'", domain), http.StatusNotFound)
		default:
			fmt.Fprintln(w, domain, "is a site of this cluster")
		}
	})
}

// servesDomain reports whether a domain is followed and has a version that may be served. A DNSLink alone does not
// count: anyone can point any number of domains at our content, and so use up the rate limits of the CA.
func (c Config) servesDomain(ctx context.Context, name string) bool {
	denied := func(p api.Path) bool { return c.Denied.Path(string(p)) != nil }
	for range namesys.DefaultDepthLimit {
		version, found := site.Find(ctx, name)
		if !found || c.Trustless || denied(api.Path(name)) || denied(version.Path) || slices.ContainsFunc(version.Via, denied) {
			return false
		}
		next, isName := strings.CutPrefix(string(version.Path), "/ipns/")
		if !isName {
			return true
		}
		next, _, _ = strings.Cut(next, "/")
		name = "/ipns/" + next
	}
	return false
}
