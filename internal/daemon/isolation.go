package daemon

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// isolationTime is how long an IPFS node may reach no other before that is an
// alert: nodes dial again every 15 seconds.
const isolationTime = 30 * time.Second

// isolation finds out that this peer's IPFS node is cut off from the others'.
// The cluster may go on as if nothing was, for it has a swarm of its own.
type isolation struct {
	self    peer.ID
	view    func() []api.PeerView
	reaches func(node peer.ID) bool
	opened  <-chan struct{} // closed when the node works; before that it reaches nobody

	mu    sync.Mutex
	since time.Time // when no other was reached for the first time; zero: one is
}

// duplicateNode reports another running peer whose IPFS node has the ID of this peer's.
func duplicateNode(self peer.ID, views []api.PeerView) []api.Condition {
	own := slices.IndexFunc(views, func(v api.PeerView) bool { return v.Report.Peer == self && v.Report.IPFS != "" })
	if own < 0 {
		return nil
	}
	for _, view := range views {
		if r := view.Report; r.Peer != self && view.State == api.PeerUp && r.IPFS == views[own].Report.IPFS {
			return []api.Condition{{Name: api.AlertIsolated, Message: fmt.Sprintf("this peer's IPFS node has the same ID (%s) as that of peer %s (%s), because one repository is a copy of the other, "+
				"so the two cannot connect. Stop the peer with the copy, and give it a new key ('ipfs --repo-dir COPY key rotate --oldkey old') or an empty repository", r.IPFS, r.Name, r.Peer)}}
		}
	}
	return nil
}

// Conditions tells of a node that reaches none of those of the peers that are up.
func (i *isolation) Conditions() []api.Condition {
	select {
	case <-i.opened:
	default:
		return nil // that it does not open is an alert of its own
	}
	views := i.view()
	if duplicate := duplicateNode(i.self, views); duplicate != nil {
		return duplicate
	}
	up, reached := 0, false
	for _, view := range views {
		if view.Report.Peer != i.self && view.State == api.PeerUp && view.Report.NodeError == "" && view.Report.IPFS != "" {
			up++
			reached = reached || i.reaches(view.Report.IPFS)
		}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	switch {
	case up == 0 || reached:
		i.since = time.Time{}
		return nil
	case i.since.IsZero():
		i.since = time.Now()
	}
	if time.Since(i.since) < isolationTime {
		return nil
	}
	return []api.Condition{{Name: api.AlertIsolated, Message: fmt.Sprintf("this peer's IPFS node reaches none of the nodes of the %d other peers that are up, so it fetches nothing from them. "+
		"Open the IPFS swarm's port (ipfs.swarm, 4001) between the machines; check ipfs.announce, address filters of the node and the clock", up)}}
}
