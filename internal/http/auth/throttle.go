package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
)

// Failed logins are throttled per address, which slows down password guessing without locking out
// users at other addresses. Credentials that have failed from an address before are not another guess, so
// a client that repeats an old password locks nobody out.
const (
	freeAttempts   = 10               // failures without delay
	initialDelay   = time.Second / 4  // delay after the next failure; it doubles with each
	maxDelay       = 10 * time.Second // cap on the delay
	decayInterval  = 10 * time.Second // time in which one failure is forgotten
	logInterval    = time.Minute      // minimum time between log lines for one address
	maxAddresses   = 4096             // addresses tracked
	maxGuesses     = 32               // wrong credentials remembered for each address
	maxCredentials = 1024             // valid credentials cached
)

type throttle struct {
	key [32]byte // random salt for the digests

	mu     sync.Mutex
	cache  map[[32]byte]credential // keyed by digest of the Authorization header
	byAddr map[netip.Prefix]*failures
}

// credential is a cached successful login. It is valid only while the user's password is unchanged.
type credential struct {
	user     string
	password [32]byte // digest of the password
}

// failures tracks the failed logins from one address.
type failures struct {
	count       int       // failures not yet forgotten
	decayedAt   time.Time // time up to which count has been decayed
	nextAttempt time.Time // earliest time of the next attempt
	unlogged    int       // failures since the last log line
	loggedAt    time.Time
	guesses     []guess // the latest, oldest first
}

// guess identifies an Authorization header. The salt of its digest is secret, so nobody can find two with one value.
type guess [8]byte

func (t *throttle) guessOf(given string) guess {
	d := t.digest(given)
	return guess(d[:])
}

func newThrottle() *throttle {
	t := &throttle{cache: map[[32]byte]credential{}, byAddr: map[netip.Prefix]*failures{}}
	_, _ = rand.Read(t.key[:]) // never fails (crypto/rand)
	return t
}

// reset forgets all failures. It is called when the credentials change, since a password that
// failed may now be valid.
func (t *throttle) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.byAddr)
}

func (t *throttle) digest(given string) [32]byte {
	return sha256.Sum256(append(t.key[:len(t.key):len(t.key)], given...))
}

// cachedUser returns the user of an Authorization header that succeeded before and is still valid.
func (t *throttle) cachedUser(given string, users map[string]string) (string, bool) {
	d := t.digest(given)
	t.mu.Lock()
	defer t.mu.Unlock()
	c, ok := t.cache[d]
	if !ok {
		return "", false
	}
	password, ok := users[c.user]
	if !ok || t.digest(password) != c.password {
		delete(t.cache, d)
		return "", false
	}
	return c.user, true
}

// recordSuccess caches a valid Authorization header.
func (t *throttle) recordSuccess(given, user, password string) {
	d, c := t.digest(given), credential{user: user, password: t.digest(password)}
	t.mu.Lock()
	defer t.mu.Unlock()
	for other := range t.cache {
		if len(t.cache) < maxCredentials {
			break
		}
		delete(t.cache, other)
	}
	t.cache[d] = c
}

// allow reports whether an address may attempt a login now, and otherwise how long it must wait.
func (t *throttle) allow(from netip.Prefix, given string, now time.Time) (wait time.Duration, ok bool) {
	g := t.guessOf(given)
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.byAddr[from]
	if f == nil || slices.Contains(f.guesses, g) {
		return 0, true
	}
	f.decay(now)
	if now.Before(f.nextAttempt) {
		return f.nextAttempt.Sub(now), false
	}
	f.nextAttempt = now.Add(f.delay()) // delay the next attempt now, so that concurrent guesses cannot bypass the throttle
	return 0, true
}

// recordFailure counts a failed login and returns how long to delay the response. If a log line is
// due, attempts is the number of failures since the last one.
func (t *throttle) recordFailure(from netip.Prefix, given string, now time.Time) (delay time.Duration, attempts int) {
	g := t.guessOf(given)
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.byAddr[from]
	if f == nil {
		if len(t.byAddr) >= maxAddresses {
			t.evict(now)
		}
		f = &failures{decayedAt: now}
		t.byAddr[from] = f
	}
	f.decay(now)
	if !slices.Contains(f.guesses, g) {
		f.guesses = append(f.guesses[max(0, len(f.guesses)+1-maxGuesses):], g)
		f.count = min(f.count+1, 2*freeAttempts)
		f.nextAttempt = now.Add(f.delay())
	}
	f.unlogged++
	if now.Sub(f.loggedAt) >= logInterval {
		attempts, f.loggedAt, f.unlogged = f.unlogged, now, 0
	}
	return f.delay(), attempts
}

// evict drops the addresses whose failures have all decayed, and then arbitrary ones if needed.
func (t *throttle) evict(now time.Time) {
	for from, f := range t.byAddr {
		if f.decay(now); f.count == 0 {
			delete(t.byAddr, from)
		}
	}
	for from := range t.byAddr {
		if len(t.byAddr) <= maxAddresses*3/4 { // leave slack, so that evictions are rare
			return
		}
		delete(t.byAddr, from)
	}
}

func (f *failures) decay(now time.Time) {
	n := int(now.Sub(f.decayedAt) / decayInterval)
	f.count = max(0, f.count-n)
	f.decayedAt = f.decayedAt.Add(time.Duration(n) * decayInterval)
}

func (f *failures) delay() time.Duration {
	if f.count <= freeAttempts {
		return 0
	}
	return min(maxDelay, initialDelay<<(f.count-freeAttempts-1))
}

// remoteAddress returns the key by which a request is throttled.
// Behind a trusted proxy, RemoteAddr is already the client's.
func remoteAddress(r *http.Request) netip.Prefix {
	addr, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Prefix{} // a Unix socket
	}
	return iplimit.ClientPrefix(addr.Addr())
}
