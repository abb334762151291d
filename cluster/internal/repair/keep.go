package repair

import (
	"cmp"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// copyRank orders the holders of a pin, from the first to keep to the first to remove.
type copyRank int

const (
	completeCopy copyRank = iota
	partialCopy           // it is receiving blocks, and another holder has the rest
	waitingCopy
	failingCopy
)

// rankHolders fails with code unavailable if a holder's status is unknown.
func rankHolders(holders []peer.ID, reports copies.Reports) (map[peer.ID]copyRank, error) {
	ranks := map[peer.ID]copyRank{}
	for _, id := range holders {
		switch status, holder := reports.ForPlacement(id), reports.Holder(id); {
		case status == api.StatusClusterError:
			return nil, api.Errorf(api.CodeUnavailable, "cannot tell whether %s has the pin", id)
		case status == api.StatusPinned:
			ranks[id] = completeCopy
		case !reports.HasCopy(): // the oldest holders may have blocks that they do not report
			ranks[id] = waitingCopy
		case holder.Receiving():
			ranks[id] = partialCopy
		case holder.State() == copies.Failed || holder.AttemptCount >= failingAttempts:
			ranks[id] = failingCopy
		default:
			ranks[id] = waitingCopy
		}
	}
	return ranks, nil
}

// chooseExcess picks up to spare holders to remove: the failing ones, and then those that best does not keep. It
// passes best the holders by rank, the oldest first. Complete copies stay until all kept holders are complete.
func chooseExcess(holders []peer.ID, spare int, ranks map[peer.ID]copyRank, best func([]peer.ID) ([]peer.ID, error)) ([]peer.ID, error) {
	ranked := slices.SortedStableFunc(slices.Values(holders), func(a, b peer.ID) int { return cmp.Compare(ranks[a], ranks[b]) })
	for ; spare > 0 && ranks[ranked[len(ranked)-1]] == failingCopy; spare-- {
		ranked = ranked[:len(ranked)-1]
	}
	kept, err := best(ranked)
	if err != nil {
		return nil, err
	}
	drop := relocate.Without(holders, kept)
	if slices.ContainsFunc(kept, func(id peer.ID) bool { return ranks[id] != completeCopy }) {
		drop = slices.DeleteFunc(drop, func(id peer.ID) bool { return ranks[id] == completeCopy })
	}
	return drop, nil
}

// isDown reports whether a peer is down or removed, whatever its grace period.
func (r *Repairer) isDown(id peer.ID) bool {
	view, known := r.Peers.View(id)
	return !known || view.State.Lost()
}
