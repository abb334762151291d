package deciding

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/allocator"
)

// snapshotTTL is how long a peer snapshot is reused. The underlying reports are seconds apart, and
// with a thousand peers a snapshot costs more than the rest of a pin decision.
const snapshotTTL = 50 * time.Millisecond

// peerSnapshot is a cached view of all peers, prepared for the allocator.
type peerSnapshot struct {
	peers     *allocator.Peers
	undecided bool // some peer's state should be known soon
	at        time.Time
	changed   <-chan struct{} // closed when a peer joins, leaves or changes state
	members   uint64          // state.MembersChanged at the time of the snapshot
}

// cachedSnapshot returns the last snapshot if it is still fresh, or nil. Do not reject a request
// based on it: space may have been freed since.
func (c *Decider) cachedSnapshot() *peerSnapshot {
	s := c.snapshot.Load()
	if s == nil || time.Since(s.at) >= snapshotTTL || s.members != c.state.MembersChanged() {
		return nil
	}
	select {
	case <-s.changed:
		return nil
	default:
		return s
	}
}

// takeSnapshot takes and caches a new snapshot.
func (c *Decider) takeSnapshot() *peerSnapshot {
	s := &peerSnapshot{at: time.Now(), changed: c.monitor.Changed(), members: c.state.MembersChanged()}
	candidates, undecided := c.Look(nil)
	s.peers, s.undecided = allocator.NewPeers(candidates, c.cfg.SpreadBy), undecided
	c.snapshot.Store(s)
	return s
}
