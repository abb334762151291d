package httpserver

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/forwarded"
)

// behindProxies is middleware that gives next the request as its client sent it to a trusted proxy.
// The connections of such a proxy have no limit per address, so that limit applies to the concurrent
// requests of each of its clients.
func (s *Server) behindProxies(next http.Handler) http.Handler {
	limited := s.api.limitPerClient(s.shared.Limits.orDefaults().PerAddress, next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c := connOf(r); c != nil {
			r = c.order.Mark(r)
		}
		handler := next
		if proxies := s.proxies(); len(proxies) > 0 {
			resolved, err := proxies.Resolve(r)
			if err != nil {
				s.api.Deny(w, err)
				return
			}
			if resolved.RemoteAddr != r.RemoteAddr {
				handler = limited
			}
			r = resolved
		} else {
			forwarded.Vary(w.Header(), r)
		}
		if forwarded.Announced(r) {
			w = forwarded.RewriteRedirects(w, r)
		}
		handler.ServeHTTP(w, r)
	})
}

func (s *Server) proxies() forwarded.Proxies { return s.shared.Auth.Policy().Proxies }
