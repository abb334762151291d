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
	running map[clientKey]int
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
	s := &clientLimiter{limit: limit, running: map[clientKey]int{}}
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
		client := clientAddress(r)
		if other, crowded := running.AddFor(own, client.sender, client.named); crowded {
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

func (s *clientLimiter) acquire(client clientKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !client.named.IsValid() {
		return true
	}
	if s.running[client] >= s.limit {
		return false
	}
	s.running[client]++
	return true
}

func (s *clientLimiter) release(client clientKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running[client]--; s.running[client] <= 0 {
		delete(s.running, client)
	}
}

// clientKey identifies a client for limits. It is zero for direct local clients, which have no limit.
type clientKey struct {
	sender netip.Prefix
	named  netip.Prefix // the client that sender claims to act for, or else sender
}

// clientAddress returns the key by which a client is limited. A loopback, private or Unix socket address
// may be a proxy's, and the last entry of X-Forwarded-For is the client that it saw. Another machine can
// thereby divide only its own requests, not use up the limit of the address that it names. If proxies
// are configured, behindProxies has removed the header of every other sender.
func clientAddress(r *http.Request) clientKey {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	own := err != nil || from.Addr().Unmap().IsLoopback()
	var key clientKey
	if !own {
		key.sender = iplimit.ClientPrefix(from.Addr())
		key.named = key.sender
	}
	if forwarded := r.Header.Values("X-Forwarded-For"); len(forwarded) > 0 && (own || from.Addr().Unmap().IsPrivate()) {
		last := forwarded[len(forwarded)-1]
		if client, err := netip.ParseAddr(strings.TrimSpace(last[strings.LastIndex(last, ",")+1:])); err == nil {
			key.named = iplimit.ClientPrefix(client)
		}
	}
	if own {
		key.sender = key.named
	}
	return key
}
