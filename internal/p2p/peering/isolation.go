package peering

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// isolationDelay is how long an IPFS node must fail to reach all other members' nodes before an
// alert is raised. Nodes redial every 15 seconds.
const isolationDelay = 30 * time.Second

// Isolation detects that this peer's IPFS node cannot reach the nodes of other members. The cluster
// itself may look healthy meanwhile, because it uses a separate swarm.
type Isolation struct {
	Self     peer.ID
	WithView func(use func([]api.PeerView))
	Reaches  func(node peer.ID) bool
	Opened   <-chan struct{} // closed once the node is running

	mu    sync.Mutex
	since time.Time // start of the isolation; zero if not isolated
}

// duplicateNode reports another running peer whose IPFS node has the same ID as this peer's.
func duplicateNode(self peer.ID, views []api.PeerView) []api.Condition {
	own := slices.IndexFunc(views, func(v api.PeerView) bool { return v.Report.Peer == self && v.Report.IPFS != "" })
	if own < 0 {
		return nil
	}
	for _, view := range views {
		if r := view.Report; r.Peer != self && view.State == api.PeerUp && r.IPFS == views[own].Report.IPFS {
			return alerts.Raise(api.Condition{Name: api.AlertIsolated, Detail: fmt.Sprintf(
				"this peer's IPFS node has the same ID (%s) as the node of peer %s (%s), because one repository is a copy of the other, "+
					"so they cannot connect", r.IPFS, r.Name, r.Peer),
				Remedy: "Stop the peer with the copy, and give it a new key ('ipfs --repo-dir COPY key rotate --oldkey old') or an empty repository."})
		}
	}
	return nil
}

// Conditions returns an alert if this peer's IPFS node has reached none of the nodes of the peers
// that are up for isolationDelay, or has the same ID as one of them.
func (i *Isolation) Conditions() (found []api.Condition) {
	select {
	case <-i.Opened:
	default:
		return nil // a node that fails to open has its own alert
	}
	i.WithView(func(views []api.PeerView) { found = i.check(views) })
	return found
}

func (i *Isolation) check(views []api.PeerView) []api.Condition {
	if duplicate := duplicateNode(i.Self, views); duplicate != nil {
		return duplicate
	}
	up, reached := 0, false
	for _, view := range views {
		if view.Report.Peer != i.Self && view.State == api.PeerUp && view.Report.NodeError == "" && view.Report.IPFS != "" {
			up++
			reached = reached || i.Reaches(view.Report.IPFS)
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
	if time.Since(i.since) < isolationDelay {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertIsolated, Detail: fmt.Sprintf(
		"this peer's IPFS node reaches none of the nodes of the %d other peers that are up, so it cannot fetch from them", up)})
}
