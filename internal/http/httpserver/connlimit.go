package httpserver

import (
	"container/list"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Limits bounds the open connections of an API, so that Raft and the stores do not run out of file
// descriptors.
type Limits struct {
	Connections int // in total; the default is 1024
	PerAddress  int // per IPv4 address or IPv6 /64; the default is half of Connections
}

func (l Limits) orDefaults() Limits {
	if l.Connections <= 0 {
		l.Connections = 1024
	}
	if l.PerAddress <= 0 {
		l.PerAddress = max(1, l.Connections/2)
	}
	return l
}

// split divides the limits evenly among several listeners, and returns the share of one.
func (l Limits) split(listeners int) Limits {
	if listeners > 1 {
		l.Connections = max(1, l.Connections/listeners)
		l.PerAddress = max(1, l.PerAddress/listeners)
	}
	return l
}

// At most maxRejecting connections are sent an error response at a time. Further ones are just closed.
const (
	maxRejecting  = 8
	rejectTimeout = time.Second
)

// limitListener bounds the number of open connections. At the limit, a new connection evicts the
// one that has been idle longest. If none is idle, the new connection is rejected.
type limitListener struct {
	net.Listener
	limits         Limits
	idleTimeout    time.Duration // for writes
	writeRejection func(net.Conn)
	encrypted      bool                // connections are already encrypted (libp2p) and need no TLS
	onReject       func()              // called for each rejected connection; may be nil
	isProxy        func(net.Addr) bool // selects the addresses that have only the total limit; may be nil
	memory         *unadmitted         // may be nil
	rejections     sync.WaitGroup
	parsers        share.RunQueue // of large headers

	mu           sync.Mutex
	count        int
	idle         list.List // of *conn, longest idle first
	byAddr       map[netip.Prefix]*addrConns
	rejecting    int       // error responses in progress
	rejected     int       // in the current minute
	prevRejected int       // in the previous minute
	windowStart  time.Time // start of the current minute
}

// addrConns tracks the connections from one address.
type addrConns struct {
	count int
	idle  list.List // of *conn, longest idle first
}

func newLimitListener(l net.Listener, limits Limits, idle time.Duration, refuse func(net.Conn)) *limitListener {
	return &limitListener{Listener: l, limits: limits, idleTimeout: idle, writeRejection: refuse, byAddr: map[netip.Prefix]*addrConns{}}
}

// Accept returns the next connection that is within the limits.
func (l *limitListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if admitted := l.admit(c); admitted != nil {
			return admitted, nil
		}
		l.reject(c)
	}
}

// admit registers a connection, evicting an idle one if needed. It returns nil if there is no slot.
func (l *limitListener) admit(raw net.Conn) *conn {
	c := &conn{Conn: raw, listener: l, from: addressOf(raw.RemoteAddr())}
	c.memory.to, c.memory.evict = l.memory, func() { _ = c.Close() }
	if c.from.IsValid() && l.isProxy != nil && l.isProxy(raw.RemoteAddr()) {
		c.from = netip.Prefix{}
	}
	l.mu.Lock()
	addr := l.byAddr[c.from]
	if addr == nil {
		addr = &addrConns{}
	}
	victim, ok := (*conn)(nil), true
	switch {
	case c.from.IsValid() && addr.count >= l.limits.PerAddress:
		victim, ok = longestIdle(&addr.idle)
	case l.count >= l.limits.Connections:
		victim, ok = longestIdle(&l.idle)
	}
	if !ok {
		l.mu.Unlock()
		return nil
	}
	if victim != nil {
		l.release(victim)
	}
	if l.byAddr[c.from] == nil {
		addr = &addrConns{} // evicting the victim may have removed the address's entry
		l.byAddr[c.from] = addr
	}
	l.count++
	addr.count++
	c.admitted = true
	l.markIdle(c)
	l.mu.Unlock()
	if victim != nil {
		_ = victim.Conn.Close() // it was idle
	}
	return c
}

func longestIdle(idle *list.List) (*conn, bool) {
	if e := idle.Front(); e != nil {
		return e.Value.(*conn), true
	}
	return nil, false
}

// markIdle records that no request is running on c. The caller holds mu.
func (l *limitListener) markIdle(c *conn) {
	if c.admitted && c.idleEntry == nil {
		c.idleEntry, c.addrIdleEntry = l.idle.PushBack(c), l.byAddr[c.from].idle.PushBack(c)
	}
}

// markActive records that a request is running on c. The caller holds mu.
func (l *limitListener) markActive(c *conn) {
	if c.idleEntry != nil {
		l.idle.Remove(c.idleEntry)
		l.byAddr[c.from].idle.Remove(c.addrIdleEntry)
		c.idleEntry, c.addrIdleEntry = nil, nil
	}
}

// release frees the slot of c. The caller holds mu.
func (l *limitListener) release(c *conn) {
	if !c.admitted {
		return
	}
	l.markActive(c)
	c.admitted = false
	l.count--
	addr := l.byAddr[c.from]
	if addr.count--; addr.count == 0 {
		delete(l.byAddr, c.from)
	}
}

// reject closes a connection, first sending an error response unless maxRejecting are in progress.
func (l *limitListener) reject(c net.Conn) {
	now := time.Now()
	l.mu.Lock()
	l.rotateWindow(now)
	l.rejected++
	if l.onReject != nil {
		l.onReject()
	}
	respond := l.rejecting < maxRejecting
	if respond {
		l.rejecting++
		l.rejections.Add(1)
	}
	l.mu.Unlock()
	if !respond {
		_ = c.Close()
		return
	}
	go func() {
		defer l.rejections.Done()
		_ = c.SetDeadline(now.Add(rejectTimeout))
		l.writeRejection(c)
		// Closing with unread data would reset the connection and could discard the response.
		if half, ok := c.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
			_, _ = io.Copy(io.Discard, io.LimitReader(c, 64<<10))
		}
		_ = c.Close()
		l.mu.Lock()
		l.rejecting--
		l.mu.Unlock()
	}()
}

// rotateWindow starts a new counting window if a minute has passed. The caller holds mu.
func (l *limitListener) rotateWindow(now time.Time) {
	passed := now.Sub(l.windowStart)
	if passed < time.Minute {
		return
	}
	l.prevRejected = l.rejected
	if passed >= 2*time.Minute {
		l.prevRejected = 0
	}
	l.rejected, l.windowStart = 0, now
}

// recentRejections returns the number of connections rejected in the current and the previous minute.
func (l *limitListener) recentRejections(now time.Time) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rotateWindow(now)
	return l.rejected + l.prevRejected
}

// addressOf returns the key for per-address limits. It is invalid for Unix socket clients, which
// have only the listener's total limit.
func addressOf(a net.Addr) netip.Prefix {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return iplimit.ClientPrefix(tcp.AddrPort().Addr())
	}
	return netip.Prefix{}
}

// trackState is the http.Server.ConnState hook.
func trackState(nc net.Conn, state http.ConnState) {
	c := unwrapConn(nc)
	if c == nil {
		return
	}
	secure, isTLS := nc.(*tls.Conn)
	switch state {
	case http.StateNew:
		c.memory.begin(isTLS, false)
	case http.StateActive:
		c.memory.pause()
		c.setStarted(true)
		c.listener.mu.Lock()
		c.listener.markActive(c)
		c.listener.mu.Unlock()
	case http.StateHijacked: // a tunnel, which comes back as a new connection
		c.setStarted(false)
		fallthrough
	case http.StateIdle:
		c.memory.begin(isTLS, isTLS && secure.ConnectionState().NegotiatedProtocol == "h2")
		c.endDrain()
		c.listener.mu.Lock()
		c.listener.markIdle(c)
		c.listener.mu.Unlock()
	}
}

// unwrapConn returns the conn under any TLS layer, or nil.
func unwrapConn(nc net.Conn) *conn {
	if secure, ok := nc.(*tls.Conn); ok {
		nc = secure.NetConn()
	}
	c, _ := nc.(*conn)
	return c
}

type connKey struct{}

func withConn(ctx context.Context, nc net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, unwrapConn(nc))
}

func connOf(r *http.Request) *conn {
	c, _ := r.Context().Value(connKey{}).(*conn)
	return c
}
