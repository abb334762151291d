package promise

import "github.com/holdfast-ipfs/holdfast/api"

// Cluster is what the choice of a form depends on.
type Cluster struct {
	Live    int  // members that are neither lost nor draining
	Shrinks bool // the pin cannot expect the peers that its code lacks
	// Spreads reports whether a stripe of a code survives the loss of each zone that replicas would.
	Spreads func(api.Erasure) bool
}

// On returns the form for a pin that has the form present. Shards that one namespace asks for also serve those that
// ask for whole copies, as long as a lost peer can be replaced and a lost zone is survived.
func (w Wanted) On(cluster Cluster, present api.Form) Promise {
	if w.Form == api.FormWhole && !w.Everywhere && present != api.FormWhole && w.InShards.Form != "" {
		if code := w.InShards.Form.Code(); code == "" || cluster.Live > code.Width() && cluster.Spreads(code) {
			return w.InShards
		}
	}
	return w.Narrowed(cluster, present)
}

// Narrowed returns p with fewer data shards if its code is too wide for the cluster. A pin keeps such a code unless
// the cluster shrinks, because a peer that was lost is usually replaced.
func (p Promise) Narrowed(cluster Cluster, present api.Form) Promise {
	if p.Form.Code().Width() <= cluster.Live || p.Form == present && !cluster.Shrinks {
		return p
	}
	return onPeers(cluster.Live, p.Copies)
}
