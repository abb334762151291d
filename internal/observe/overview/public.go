package overview

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// relaySearch is how long a node may need to find a relay. libp2p collects candidates for up to three minutes.
const relaySearch = 5 * time.Minute

// publicPeers returns the state of the public peers whose reports are current.
func (s *snapshot) publicPeers() (out []api.PublicPeer) {
	for _, member := range s.Peers {
		if public := s.views[member.ID].Report.Public; public != nil && !member.State.Lost() && member.State != api.PeerUnknown {
			named := *public
			named.Peer, named.PeerName = member.ID, member.Name
			out = append(out, named)
		}
	}
	return out
}

// publicProblems reports a cluster in which every peer is public and none can be reached. While some are, or may be,
// the others only have a notice.
func (s *snapshot) publicProblems() []api.HealthProblem {
	public := s.publicPeers()
	if len(public) == 0 || len(public) < len(s.Peers) || slices.ContainsFunc(public, func(p api.PublicPeer) bool {
		return p.Reachability != api.ReachabilityNone || s.Time.Sub(p.Since) < relaySearch
	}) {
		return nil
	}
	last := slices.MaxFunc(public, func(a, b api.PublicPeer) int { return a.Since.Compare(b.Since) })
	return []api.HealthProblem{{Name: api.ProblemNoPublicAccess, Status: api.HealthDegraded, Since: last.Since,
		Summary: "the public network cannot reach any peer",
		Message: "all peers are public, but no outside IPFS node can dial one, directly or through a relay",
		Remedy:  "Make at least one peer reachable, as its notice says. If the cluster needs no public network, set ipfs.public to false."}}
}
