package httpserver

import (
	"net/http"
	"net/netip"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// authenticate identifies the sender of r. Where no credentials are required, only a client on this machine
// is the administrator without them.
func (g *guard) authenticate(r *http.Request, policy *auth.Policy) (api.Caller, *auth.Refusal) {
	caller, refusal := policy.Authenticate(r)
	if refusal != nil || policy.Required() || caller.Token != "" {
		return caller, refusal
	}
	if err := g.api.checkAnonymous(r, policy); err != nil {
		g.api.reportRefused(RefusedCredentials)
		return api.Caller{}, &auth.Refusal{Err: err}
	}
	return caller, nil
}

func (a *API) checkAnonymous(r *http.Request, policy *auth.Policy) *api.Error {
	switch {
	case a.ClosedGateway && !(isLocalPage(a, r, policy) && (policy.Insecure || isLocalClient(r) && !forwarded.Evident(r))):
		return api.Errorf(api.CodeForbidden, "forbidden: this gateway is not public, and the peer has no users, so it serves only its own machine; "+
			"add a user, or set ipfs.gateway_auth to false to serve everyone")
	case !policy.Insecure && forwarded.Evident(r):
		return api.Errorf(api.CodeForbidden, "forbidden: this request came through a reverse proxy, and the peer has no users; "+
			"add one on the peer's machine with 'cluster-ctl config set --file FILE http.users.NAME', "+
			"or set http.insecure if the proxy authenticates its clients")
	}
	return nil
}

// isLocalClient reports whether r comes from loopback or a Unix socket.
func isLocalClient(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err != nil || from.Addr().IsLoopback()
}

// isLocalPage is the check of Host and Origin for a gateway, which also serves subdomains of localhost and
// the pages on other ports of this machine.
func isLocalPage(a *API, r *http.Request, policy *auth.Policy) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return (isSafeHost(policy, r) || syntax.IsLocalHost((&url.URL{Host: forwarded.ReceivedHost(r)}).Hostname())) &&
		(a.checkOrigin(r) == nil || err == nil && syntax.IsLocalHost(origin.Hostname()))
}
