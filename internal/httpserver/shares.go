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

// shares bounds the requests that one client has running, so that others get theirs.
type shares struct {
	each int

	mu      sync.Mutex
	running map[netip.Prefix]int
}

// share returns a handler that answers 429 to a client that has as many running as it may.
// When all clients together have, a newcomer takes the place of the oldest request of
// the client that has most: those who read slowly on purpose only drive out themselves.
func (a *API) share(next http.Handler) http.Handler {
	if a.AtOnce > 0 {
		next = makeRoom(a.AtOnce, next)
	}
	if a.PerClient <= 0 {
		return next
	}
	s := &shares{each: a.PerClient, running: map[netip.Prefix]int{}}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client := behindProxy(r)
		if !s.begin(client) {
			a.refuse(RefusedShare)
			w.Header().Set("Retry-After", "1")
			a.Deny(w, api.Errorf(api.CodeRateLimited, "your address has %d requests running, which is as many as one may; wait until some have ended", s.each))
			return
		}
		defer s.end(client)
		next.ServeHTTP(w, r)
	})
}

// makeRoom breaks off a request for each one that is too many.
func makeRoom(atOnce int, next http.Handler) http.Handler {
	running := iplimit.New[*asking](atOnce, atOnce, nil)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		own := &asking{control: http.NewResponseController(w), conn: connOf(r), cancel: cancel}
		if r.ProtoMajor >= 2 {
			own.conn = nil // others use it, too
		}
		if other, crowded := running.Add(own, behindProxy(r)); crowded {
			other.breakOff()
		}
		defer running.Remove(own)
		next.ServeHTTP(w, r.WithContext(ctx))
		if own.broken.Load() {
			panic(http.ErrAbortHandler) // it must not look whole
		}
	})
}

// asking is a request that runs.
type asking struct {
	control *http.ResponseController
	conn    *conn // that is its alone; nil: none
	cancel  context.CancelFunc
	broken  atomic.Bool
}

// breakOff ends it, also while it waits for its client to take something.
func (a *asking) breakOff() {
	a.broken.Store(true)
	a.cancel()
	if a.conn != nil {
		_ = a.conn.Close()
		return
	}
	_ = a.control.SetWriteDeadline(time.Now())
}

func (s *shares) begin(client netip.Prefix) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !client.IsValid() {
		return true
	}
	if s.running[client] >= s.each {
		return false
	}
	s.running[client]++
	return true
}

func (s *shares) end(client netip.Prefix) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running[client]--; s.running[client] <= 0 {
		delete(s.running, client)
	}
}

// behindProxy is the client that a reverse proxy speaks for: the last of the addresses
// that it passes on is the one that it saw itself. Whoever comes from the internet is
// no proxy of ours, whatever is claimed. This machine itself, and who comes through a
// unix socket, has no limit: the result is not valid then.
func behindProxy(r *http.Request) netip.Prefix {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	own := err != nil || from.Addr().Unmap().IsLoopback()
	if forwarded := r.Header.Values("X-Forwarded-For"); len(forwarded) > 0 && (own || from.Addr().Unmap().IsPrivate()) {
		last := forwarded[len(forwarded)-1]
		if client, err := netip.ParseAddr(strings.TrimSpace(last[strings.LastIndex(last, ",")+1:])); err == nil {
			return iplimit.Near(client)
		}
	}
	if own {
		return netip.Prefix{}
	}
	return iplimit.Near(from.Addr())
}
