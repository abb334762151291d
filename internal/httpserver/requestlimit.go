package httpserver

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
)

// clientLimiter bounds the concurrent requests of each client.
type clientLimiter struct {
	limit int

	mu      sync.Mutex
	running map[netip.Prefix]int
}

// limitRequests is middleware that caps concurrent requests per client (status 429) and in total (by eviction).
func (a *API) limitRequests(next http.Handler) http.Handler {
	if a.MaxConcurrent > 0 {
		next = evictExcess(a.MaxConcurrent, next)
	}
	if a.PerClient <= 0 {
		return next
	}
	return a.limitPerClient(a.PerClient, next)
}

// limitPerClient is middleware that refuses a request if its client has limit others running.
func (a *API) limitPerClient(limit int, next http.Handler) http.Handler {
	s := &clientLimiter{limit: limit, running: map[netip.Prefix]int{}}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client := clientAddress(r)
		if !s.acquire(client) {
			a.reportRefused(RefusedClientLimit)
			w.Header().Set("Retry-After", "1")
			a.Deny(w, api.Errorf(api.CodeRateLimited, "your address has %d concurrent requests, which is the limit; wait for some to finish",
				s.limit))
			return
		}
		defer s.release(client)
		next.ServeHTTP(w, r)
	})
}

// evictExcess is middleware that keeps at most limit requests running. At the limit, a new request
// aborts the oldest request of the client that has the most, so deliberately slow readers evict
// only themselves.
func evictExcess(limit int, next http.Handler) http.Handler {
	running := iplimit.New[*activeRequest](limit, limit, nil)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		own := newActiveRequest(w, r, cancel)
		if other, crowded := running.Add(own, clientAddress(r)); crowded {
			other.abort()
		}
		defer running.Remove(own)
		next.ServeHTTP(w, r.WithContext(ctx))
		if own.aborted.Load() {
			panic(http.ErrAbortHandler) // the response must not look complete
		}
	})
}

// activeRequest is a running request that can be aborted.
type activeRequest struct {
	control *http.ResponseController
	conn    *conn // nil if the connection is shared
	cancel  context.CancelFunc
	aborted atomic.Bool
}

func newActiveRequest(w http.ResponseWriter, r *http.Request, cancel context.CancelFunc) *activeRequest {
	a := &activeRequest{control: http.NewResponseController(w), cancel: cancel}
	if r.ProtoMajor < 2 { // HTTP/2 streams share their connection
		a.conn = connOf(r)
	}
	return a
}

// abort ends the request, even if it is blocked writing to the client.
func (a *activeRequest) abort() {
	a.aborted.Store(true)
	a.cancel()
	if a.conn != nil {
		_ = a.conn.Close()
		return
	}
	_ = a.control.SetWriteDeadline(time.Now())
}

func (s *clientLimiter) acquire(client netip.Prefix) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !client.IsValid() {
		return true
	}
	if s.running[client] >= s.limit {
		return false
	}
	s.running[client]++
	return true
}

func (s *clientLimiter) release(client netip.Prefix) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running[client]--; s.running[client] <= 0 {
		delete(s.running, client)
	}
}

// clientAddress returns the address by which a client is limited. For a request from a loopback,
// private or Unix socket address, it uses the last entry of X-Forwarded-For, which is the one the
// proxy saw. The header is not trusted from public addresses. For direct local clients the result
// is invalid, meaning no limit. If proxies are configured, behindProxies has removed the header of
// every other sender.
func clientAddress(r *http.Request) netip.Prefix {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	own := err != nil || from.Addr().Unmap().IsLoopback()
	if forwarded := r.Header.Values("X-Forwarded-For"); len(forwarded) > 0 && (own || from.Addr().Unmap().IsPrivate()) {
		last := forwarded[len(forwarded)-1]
		if client, err := netip.ParseAddr(strings.TrimSpace(last[strings.LastIndex(last, ",")+1:])); err == nil {
			return iplimit.ClientPrefix(client)
		}
	}
	if own {
		return netip.Prefix{}
	}
	return iplimit.ClientPrefix(from.Addr())
}
