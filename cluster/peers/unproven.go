package peers

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Doubt records, on the leader, the replicas that failed its storage proofs (found) and all
// replicas that it is rechecking (asked). No other replica of those pins is removed meanwhile. A
// former leader keeps reporting found, for the next leader to verify. asked is nil outside a term.
func (c *Peers) Doubt(found, asked []api.Doubt) {
	c.doubts.Store(&found)
	c.suspects.Store(&asked)
}

// Suspected reports whether the leader is rechecking a failed storage proof of the pin on one of
// the given holders. Until it has begun, the reports of former leaders count.
func (c *Peers) Suspected(id api.Cid, holders []peer.ID) bool {
	matches := func(d api.Doubt) bool { return d.Cid.Equals(id.Cid) && slices.Contains(holders, d.Peer) }
	if asked := c.suspects.Load(); asked != nil && *asked != nil {
		return slices.ContainsFunc(*asked, matches)
	}
	return slices.ContainsFunc(c.deps.Monitor.View(), func(view api.PeerView) bool { return slices.ContainsFunc(view.Report.Doubts, matches) })
}

// Inherited returns the replicas that former leaders still report as failing storage proofs, at
// most limit per reporting peer. They are unverified.
func (c *Peers) Inherited(limit int) (out []api.Doubt) {
	for _, view := range c.deps.Monitor.View() {
		for _, doubt := range view.Report.Doubts[:min(limit, len(view.Report.Doubts))] {
			if !slices.ContainsFunc(out, func(d api.Doubt) bool { return d.Cid.Equals(doubt.Cid.Cid) && d.Peer == doubt.Peer }) {
				out = append(out, doubt)
			}
		}
	}
	return out
}

// OwnDoubts returns the replicas that this peer, as leader, last found to be failing storage proofs.
func (c *Peers) OwnDoubts() []api.Doubt {
	if found := c.doubts.Load(); found != nil {
		return *found
	}
	return nil
}

// Doubts returns the replicas that the current leader found to be failing storage proofs. Other
// peers' reports are ignored.
func (c *Peers) Doubts() []api.Doubt {
	leader, known := c.deps.Raft.Leader()
	switch {
	case !known:
		return nil
	case leader == c.deps.Self:
		return c.OwnDoubts()
	}
	view, _ := c.View(leader)
	return view.Report.Doubts
}

// Doubted returns those holders whose replica of a pin the leader found to be failing storage proofs.
func (c *Peers) Doubted(id api.Cid, holders []peer.ID) (out []peer.ID) {
	for _, doubt := range c.Doubts() {
		if doubt.Cid.Equals(id.Cid) && slices.Contains(holders, doubt.Peer) {
			out = append(out, doubt.Peer)
		}
	}
	return out
}

// Accused returns the failed storage proofs that peers report, by reporting peer. They are unverified.
func (c *Peers) Accused() map[peer.ID][]api.Doubt {
	out := map[peer.ID][]api.Doubt{}
	for _, view := range c.deps.Monitor.View() {
		for _, condition := range view.Report.Conditions {
			if condition.Name != api.AlertUnproven {
				continue
			}
			if doubt, err := api.ParseDoubt(condition.Subject); err == nil {
				doubt.Since = condition.Since
				out[view.Report.Peer] = append(out[view.Report.Peer], doubt)
			}
		}
	}
	return out
}

// Mark sets UnprovenSince in a pin's status for the replicas in doubts, which failed storage proofs.
func Mark(info api.GlobalPinInfo, doubts []api.Doubt) {
	for _, doubt := range doubts {
		short, ok := info.PeerMap[doubt.Peer.String()]
		if ok && doubt.Cid.Equals(info.Cid.Cid) {
			short.UnprovenSince = &doubt.Since
			info.PeerMap[doubt.Peer.String()] = short
		}
	}
}
