package httpserver

import (
	"bytes"
	"container/list"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/bodydrain"
)

// Estimates of memory that no namespace pays for, in bytes.
const (
	plainConnMemory = 24 << 10
	tlsConnMemory   = 96 << 10
	drainMemory     = 32<<10 + uploadBufferSize + readBufferSize

	// A header that is being read takes lineFactor times its size, and headerMemory for each line. TLS hides
	// the lines, so encryptedFactor assumes the shortest. HTTP/2 limits the decoded size of a header.
	lineFactor        = 3
	encryptedFactor   = 24
	http2HeaderMemory = 4 * maxHeaderBytes

	// An API has 1/unadmittedShare of a namespace's share for all this, and at least enough for one header.
	unadmittedShare = 8
	minUnadmitted   = (encryptedFactor + 2) * maxHeaderBytes
	maxUnadmitted   = 1 << 30
	// largeCharge is more than a connection with an ordinary request takes.
	largeCharge = 256 << 10
	// ordinaryHeader is the most that a header may take for its eviction to spare an HTTP/2 connection.
	ordinaryHeader = 16 << 10
)

// unadmitted limits the memory of one API's connections outside limitShares: they are idle, send a header,
// await authentication, or send the rest of a body after the response. At the limit it closes the oldest,
// so a client that sends its request promptly is always served. Large and small charges can each take half
// of the limit from the other kind. A nil unadmitted has no limit.
type unadmitted struct {
	limit   int
	onEvict func()

	mu           sync.Mutex
	small, large chargeQueue
}

type chargeQueue struct {
	list.List // of *charge, oldest first
	bytes     int
}

// charge is the memory of one connection or request.
type charge struct {
	evict func()

	// Guarded by unadmitted.mu.
	bytes int
	entry *list.Element // nil while bytes is 0
	ended bool
}

// set changes a charge, and evicts others to make room for it.
func (u *unadmitted) set(c *charge, bytes int) {
	if u == nil {
		return
	}
	u.mu.Lock()
	if !c.ended {
		u.resize(c, bytes)
	}
	var evicted []*charge
	for u.small.bytes+u.large.bytes > u.limit {
		from := &u.small
		if u.small.Len() <= 1 && u.large.Len() > 0 || u.large.Len() > 1 && u.large.bytes > u.limit/2 {
			from = &u.large
		}
		oldest := from.Front().Value.(*charge)
		u.resize(oldest, 0)
		oldest.ended, evicted = true, append(evicted, oldest)
	}
	u.mu.Unlock()
	for _, other := range evicted {
		other.evict()
		u.onEvict()
	}
}

// end removes a charge for good.
func (u *unadmitted) end(c *charge) {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.resize(c, 0)
	c.ended = true
}

// resize keeps the place of c if it stays in its queue. The caller holds mu.
func (u *unadmitted) resize(c *charge, bytes int) {
	from, to := u.queueOf(c.bytes), u.queueOf(bytes)
	if c.entry != nil && (from != to || bytes == 0) {
		from.Remove(c.entry)
		c.entry = nil
	}
	if c.entry == nil && bytes > 0 {
		c.entry = to.PushBack(c)
	}
	from.bytes -= c.bytes
	to.bytes += bytes
	c.bytes = bytes
}

func (u *unadmitted) queueOf(bytes int) *chargeQueue {
	if bytes > largeCharge {
		return &u.large
	}
	return &u.small
}

type chargeKey struct{}

// drainBodies is like bodydrain.Handler, and charges a request except while it is admitted.
func (u *unadmitted) drainBodies(next http.Handler) http.Handler {
	next = bodydrain.Handler(u.chargeDrains(next))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		own := &charge{evict: func() {
			cancel()
			if c := connOf(r); c != nil {
				_ = c.Close()
			}
		}}
		header := len(r.RequestURI) + fieldsMemory(r)
		if r.ProtoMajor >= 2 && header <= ordinaryHeader {
			stream := &evictableStream{control: http.NewResponseController(w), closeConn: own.evict}
			defer stream.end()
			own.evict = func() { go stream.reset() } // the caller may be the goroutine that serves a connection
		}
		u.set(own, plainConnMemory+header)
		defer u.end(own)
		next.ServeHTTP(w, r.WithContext(context.WithValue(ctx, chargeKey{}, own)))
	})
}

// resetTimeout is how long an evicted stream may take to end. A client that reads nothing blocks the reset.
const resetTimeout = time.Second

// evictableStream ends an HTTP/2 request without the admitted requests on its connection.
type evictableStream struct {
	control   *http.ResponseController
	closeConn func()

	mu    sync.Mutex // keeps the handler from returning while control is in use
	ended atomic.Bool
}

func (s *evictableStream) reset() {
	time.AfterFunc(resetTimeout, func() {
		if !s.ended.Load() {
			s.closeConn()
		}
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended.Load() {
		_ = s.control.SetWriteDeadline(time.Unix(1, 0))
	}
}

func (s *evictableStream) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended.Store(true)
}

// chargeDrains is middleware that charges a request after next, for the rest of its body.
func (u *unadmitted) chargeDrains(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			buffers := int(min(uint64(r.ContentLength), drainMemory)) // an unknown length is -1
			defer u.recharge(r, requestMemory+buffers+len(r.RequestURI)+fieldsMemory(r))
		}
		next.ServeHTTP(w, r)
	})
}

// recharge changes the charge of a request within drainBodies.
func (u *unadmitted) recharge(r *http.Request, bytes int) {
	if own, ok := r.Context().Value(chargeKey{}).(*charge); ok {
		u.set(own, bytes)
	}
}

// idleCharge charges a connection while it has no request, with what it has read of the next header.
type idleCharge struct {
	to *unadmitted
	charge

	mu         sync.Mutex
	estimate   int // 0 during a request
	tls, http2 bool
}

func (c *idleCharge) begin(tls, http2 bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tls, c.http2, c.estimate = tls, http2, plainConnMemory; tls {
		c.estimate = tlsConnMemory
	}
	c.to.set(&c.charge, c.estimate)
}

func (c *idleCharge) pause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.estimate = 0
	c.to.set(&c.charge, 0)
}

func (c *idleCharge) isIdle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.estimate > 0
}

func (c *idleCharge) received(data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.estimate == 0:
		return
	case c.http2:
		c.estimate = min(c.estimate+encryptedFactor*len(data), http2HeaderMemory)
	case c.tls:
		c.estimate += encryptedFactor * len(data)
	default:
		c.estimate += min(lineFactor*len(data)+headerMemory*bytes.Count(data, []byte{'\n'}), encryptedFactor*len(data))
	}
	c.to.set(&c.charge, c.estimate)
}
