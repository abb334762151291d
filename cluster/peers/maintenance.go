package peers

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Now returns the time for deadlines such as maintenance: this peer's clock, or the peers' median
// if it is far off.
func (c *Peers) Now() time.Time { return c.agreed.now(&c.deps) }

// Rests returns a member's own maintenance window, or zero if none is active.
func (c *Peers) Rests(id peer.ID) api.Span {
	member, known, err := c.deps.State.Member(id)
	if err != nil || !known {
		return api.Span{}
	}
	return c.ifActive(member.Maintenance)
}

// AllRest returns the cluster-wide maintenance window, or zero if none is active.
func (c *Peers) AllRest() api.Span { return c.ifActive(c.deps.State.Maintenance()) }

// ifActive returns s if it is active now, else zero. It computes the time only for a non-zero s.
func (c *Peers) ifActive(s api.Span) api.Span {
	if s.Until.IsZero() || !s.Holds(c.Now()) {
		return api.Span{}
	}
	return s
}

// Resting returns the members that are in their own maintenance window.
func (c *Peers) Resting() map[peer.ID]bool {
	out := map[peer.ID]bool{}
	for _, id := range c.Members() {
		if !c.Rests(id).Until.IsZero() {
			out[id] = true
		}
	}
	return out
}

// Paused reports whether the cluster is in maintenance. Only pins below their minimum move then.
func (c *Peers) Paused() bool { return !c.AllRest().Until.IsZero() }
