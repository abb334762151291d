package blockrepo

import "sync"

// readGate keeps a database open until its running reads have ended. Bitswap may still read while the
// node closes, and Pebble panics if a read and Close overlap. The zero value is open.
type readGate struct {
	mu     sync.RWMutex
	closed bool
}

// enter reports whether a read may begin; it must then call leave. It never waits, so reads may nest.
func (g *readGate) enter() bool {
	if !g.mu.TryRLock() {
		return false
	}
	if g.closed {
		g.mu.RUnlock()
		return false
	}
	return true
}

func (g *readGate) leave() { g.mu.RUnlock() }

// close refuses new reads and waits for the running ones.
func (g *readGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
}
