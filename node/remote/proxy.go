package remote

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httputil"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// proxy forwards users' HTTP requests to the node.
type proxy struct {
	*conn
	mfsChanged chan<- struct{}
}

// RPC serves the Kubo /api/v0 commands that the embedded node serves, by forwarding them to the
// external node. It forwards only the canonical form of a request.
func (p proxy) RPC() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r, admitted := p.checkOrigin(w, r)
		if !admitted {
			return
		}
		call, ok := kuborpc.Resolve(r)
		switch {
		case r.Method != http.MethodPost:
			p.forward(w, kuborpc.Harmless(r))
		case !ok:
			kuborpc.NotFound(w)
		case call.By == kuborpc.Node:
			if r = call.Request(r); call.Name == "name/publish" {
				p.continueSequence(r)
			}
			if err := p.checkDenied(r, call); err != nil {
				writeError(w, http.StatusInternalServerError, err.Error()) // as for any failed command
				return
			}
			p.forward(w, r)
			if call.Locks && strings.HasPrefix(call.Name, "files/") {
				notify(p.mfsChanged)
			}
		case call.By == kuborpc.Cluster:
			call.Why = "the cluster manages the pins of its nodes; use the IPFS API proxy"
			call.Refuse(w)
		default:
			call.Refuse(w)
		}
	})
}

// WebUI serves the node's web UI and the content that it shows. Other paths on the node's API port
// expose its memory, stacks and settings, and are not forwarded.
func (p proxy) WebUI() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			http.Error(w, "405 method not allowed", http.StatusMethodNotAllowed)
			return
		}
		if !isWebUIPath(r.URL.Path) || !isWebUIPath(path.Clean(r.URL.Path)) {
			http.NotFound(w, r)
			return
		}
		if err := p.config.Denied.Path(r.URL.Path); err != nil {
			http.Error(w, err.Error(), http.StatusGone)
			return
		}
		p.forward(w, r)
	})
}

func isWebUIPath(at string) bool {
	return at == "/webui" || strings.HasPrefix(at, "/webui/") || strings.HasPrefix(at, "/ipfs/") || strings.HasPrefix(at, "/ipns/")
}

// Gateway returns a handler that responds with 501: clients must use the external node's own gateway.
func (p proxy) Gateway(func() contract.Reading) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, Lacks[contract.ServeGateway], http.StatusNotImplemented)
	})
}

// Mount and Unmount fail with api.CodeUnsupported: content must be mounted on the external node itself.
func (p proxy) Mount(context.Context, string) (api.Mounts, error) {
	return api.Mounts{}, unsupported(contract.Mounts)
}
func (p proxy) Unmount(context.Context) error { return unsupported(contract.Mounts) }

func (p proxy) forward(w http.ResponseWriter, r *http.Request) {
	ctx, done, err := p.begin(r.Context(), "forward "+r.URL.Path)
	if err != nil {
		writeError(w, api.CodeOf(err).HTTPStatus(), err.Error())
		return
	}
	defer done()
	(&httputil.ReverseProxy{Transport: p.transport, FlushInterval: -1,
		Rewrite: func(req *httputil.ProxyRequest) {
			req.SetURL(p.base)
			// The request is now this peer's. A cluster without users would refuse one that names a reverse proxy.
			for _, name := range []string{"Via", "X-Real-Ip", "X-Forwarded-Prefix"} {
				req.Out.Header.Del(name)
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			writeError(w, api.CodeOf(err).HTTPStatus(), err.Error())
		}}).ServeHTTP(w, r.WithContext(ctx))
}

func writeError(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"Message": message, "Code": 0, "Type": "error"}) // fails only if the client is gone
}

// checkOrigin applies Config.Origins to browser requests. It strips the browser headers from an
// allowed request, so that the node does not apply its own CORS settings.
func (p proxy) checkOrigin(w http.ResponseWriter, r *http.Request) (*http.Request, bool) {
	origin := r.Header.Get("Origin")
	if origin == "" && r.Referer() == "" && !strings.HasPrefix(r.UserAgent(), "Mozilla") {
		return r, true
	}
	w.Header().Set("Vary", "Origin")
	if origin == "" || !slices.Contains(p.config.Origins, origin) && !slices.Contains(p.config.Origins, "*") {
		http.Error(w, "403 - Forbidden", http.StatusForbidden)
		return nil, false
	}
	w.Header().Set("Access-Control-Allow-Origin", origin)
	r = r.Clone(r.Context())
	for _, name := range []string{"Origin", "Referer", "User-Agent"} {
		r.Header.Del(name)
	}
	return r, true
}
