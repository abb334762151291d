package files

import (
	"context"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// latestFirst orders pins newest first, with the current root at the front. The current root can be
// an old pin if a change was undone.
func latestFirst(root cid.Cid, pins []api.Pin) []api.Pin {
	trees := slices.Clone(pins)
	slices.Reverse(trees)
	at := slices.IndexFunc(trees, func(p api.Pin) bool { return p.Cid.Cid == root })
	present := trees[at]
	return slices.Insert(slices.Delete(trees, at, at+1), 0, present)
}

// superseded returns the roots that can be unpinned, given trees ordered newest first. Every root
// older than a fully replicated one can go. Until there is one, for example while a holder is down,
// it keeps the newest two, the newest that another peer has, and the oldest, which was once fully
// replicated. The files then survive the loss of this peer.
func (k *Keeper) superseded(ctx context.Context, trees []api.Pin) ([]api.Pin, error) {
	var out []api.Pin
	elsewhere := false
	for i, tree := range trees[:len(trees)-1] {
		at, err := k.copies(ctx, tree, trees[i+1:])
		if err != nil {
			return nil, err
		}
		if at.all {
			return append(out, trees[i+1:]...), nil
		}
		if i >= 2 && (at.others == 0 || elsewhere) {
			out = append(out, tree)
		}
		elsewhere = elsewhere || at.others > 0
	}
	return out, nil
}

// copies is the replication state of an MFS root.
type copies struct {
	others int  // complete copies on other peers
	all    bool // every holder has a complete copy, and that makes older roots unnecessary
}

// copies fetches the replication state of a root. A copy on this peer alone suffices only if no
// other member holds an older root.
func (k *Keeper) copies(ctx context.Context, tree api.Pin, older []api.Pin) (copies, error) {
	status, err := k.cluster.Status(ctx, tree.Cid, false)
	if err != nil {
		return copies{}, err
	}
	self := k.cfg.Self.String()
	others, missing := 0, 0
	for name, short := range status.PeerMap {
		switch {
		case short.Status == api.StatusRemote:
		case short.Status != api.StatusPinned:
			missing++
		case name != self:
			others++
		}
	}
	enough := others > 0
	if !enough && status.PeerMap[self].Status == api.StatusPinned {
		enough = !slices.ContainsFunc(older, func(pin api.Pin) bool {
			return slices.ContainsFunc(pin.Allocations, func(id peer.ID) bool {
				_, member := status.PeerMap[id.String()]
				return member && id != k.cfg.Self
			})
		})
	}
	return copies{others: others, all: missing == 0 && enough}, nil
}
