package ipfsproxy

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	httproute "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// withoutCredentials removes the client's credentials, which the node must not see.
func withoutCredentials(r *http.Request) *http.Request {
	if _, has := r.Header["Authorization"]; has {
		r = r.Clone(r.Context())
		r.Header.Del("Authorization")
	}
	return r
}

// authorize checks that the caller has the token scopes that a command needs. It returns r with the
// caller set to act in the namespace that the request names.
func authorize(r *http.Request, call kuborpc.Call, found route) (*http.Request, *api.Error) {
	for _, scope := range call.Scopes {
		if err := httproute.Permit(api.CallerOf(r.Context()), scope); err != nil {
			return r, err
		}
	}
	if found.listing {
		return httproute.Admit(r, httproute.AnyCredential, httproute.AnyNamespace)
	}
	return httproute.Admit(r, httproute.AnyCredential, httproute.OneNamespace)
}

func deny(w http.ResponseWriter, err *api.Error) { writeError(w, err.Code.HTTPStatus(), err.Message) }

// serveWebUI serves the paths outside the RPC API.
func (p *proxy) serveWebUI(w http.ResponseWriter, r *http.Request) {
	scope := api.ScopeNode
	if r.URL.Path == "/health" {
		scope = httproute.Public
	}
	if err := httproute.Permit(api.CallerOf(r.Context()), scope); err != nil {
		deny(w, err)
		return
	}
	if query := r.URL.Query(); query.Has(httproute.NamespaceParam) {
		query.Del(httproute.NamespaceParam)
		r = r.Clone(r.Context())
		r.URL.RawQuery = query.Encode()
		r.RequestURI = r.URL.RequestURI()
	}
	p.deps.WebUI.ServeHTTP(w, r)
}

// framingAllowance is how many bytes a request body may exceed the quota by, for multipart headers.
const framingAllowance = 1 << 10

// limitToQuota limits the request body to the bytes left in the namespace's quota, for commands
// that store blocks directly in the node. The cluster's adder enforces the quota of other uploads.
func (p *proxy) limitToQuota(out *responseWriter, r *http.Request, call kuborpc.Call) error {
	direct := call.Name == "block/put" || call.Name == "dag/put" || call.Name == "dag/import" && call.By == kuborpc.Node
	if !direct || p.deps.Namespace == nil || r.Body == nil {
		return nil
	}
	namespace, _ := p.deps.Namespace(api.CallerOf(r.Context()).In())
	left, limited := namespace.BytesLeft()
	if !limited {
		return nil
	}
	overQuota := api.Errorf(api.CodeOverQuota, "%s: the upload is larger than the %d bytes that namespace %s has left of its %d; "+
		"unpin something, or ask for a larger quota", call.Name, left, namespace.Name, namespace.Quota.MaxBytes)
	limit := int64(min(left, 1<<62)) + framingAllowance
	if left == 0 || r.ContentLength > limit {
		return overQuota
	}
	out.quota = &limitedBody{ReadCloser: r.Body, left: limit, tooLarge: overQuota}
	r.Body = out.quota
	return nil
}
