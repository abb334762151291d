package handover

import (
	"context"
	"iter"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// batchSize is the number of node pins dropped in one write. With LevelDB each takes milliseconds.
	batchSize = 250
	// maxRequestTime is how long HandOver runs before it returns, so that clients can show progress.
	maxRequestTime = 5 * time.Second
	// maxStatusCalls limits concurrent status lookups.
	maxStatusCalls = 32
)

// Node is this peer's IPFS node.
type Node interface {
	// UserPins yields the pins that the cluster did not create.
	UserPins(ctx context.Context) iter.Seq2[api.NodePin, error]
	// DropUserPins removes such pins and returns how many existed. The cluster's own pins stay.
	DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error)
	// Kept reports which CIDs have a cluster-owned pin on the node.
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
}

// Here returns this peer's own pin statuses.
type Here interface {
	LocalStatus(ctx context.Context, c api.Cid) (api.PinInfo, error)
}

// Statuses gives the other peers' pin statuses.
type Statuses interface {
	// Released reports whether enough other holders have a complete copy.
	Released(ctx context.Context, pin api.Pin) bool
}

// Deps holds the dependencies of Brought.
type Deps struct {
	Self peer.ID
	Node Node
	// KeepsWanted is true if GC protects every pin allocated to this peer, even before the node has
	// pinned it. An external node protects only its own pins.
	KeepsWanted bool
	State       *state.Pinset
	Agreement   *agreement.Agreement
	Here        Here
	Statuses    Statuses
}

// Brought manages the pins on this peer's IPFS node that the cluster did not create.
type Brought struct{ deps Deps }

// New returns the manager of the IPFS node's pins that the cluster did not create.
func New(deps Deps) *Brought { return &Brought{deps} }

// NodePins yields the node's pins that the cluster did not create.
func (h *Brought) NodePins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return h.deps.Node.UserPins(ctx)
}

// RemoveNodePin removes a pre-existing pin. Its blocks stay until the next GC, or longer if the
// cluster needs them here. Errors: not_found.
func (h *Brought) RemoveNodePin(ctx context.Context, c api.Cid) error {
	dropped, err := h.deps.Node.DropUserPins(ctx, []cid.Cid{c.Cid})
	if err == nil && dropped == 0 {
		err = api.Errorf(api.CodeNotFound, "%s is not one of the IPFS node's own pins; to remove a cluster pin use 'cluster-ctl pin rm'", c)
	}
	return err
}

// HandOver drops the node pins whose content the cluster keeps, either here or on enough other
// peers. The content is never unprotected in between. After maxRequestTime it returns with More
// set; call it again to continue.
func (h *Brought) HandOver(ctx context.Context) (api.Handover, error) {
	var out api.Handover
	if err := h.deps.Agreement.Barrier(ctx); err != nil { // include pins that were just committed
		return out, err
	}
	began := time.Now()
	waiting := make([]api.NodePin, 0, batchSize)
	flush := func() error {
		cids, err := h.keptOf(ctx, waiting)
		if err != nil {
			return err
		}
		if _, err := h.deps.Node.DropUserPins(ctx, cids); err != nil {
			return err
		}
		out.Taken += uint64(len(cids))
		out.Left += uint64(len(waiting) - len(cids))
		waiting = waiting[:0]
		return nil
	}
	for pin, err := range h.deps.Node.UserPins(ctx) {
		if err != nil {
			return out, err
		}
		if waiting = append(waiting, pin); len(waiting) == batchSize {
			if err := flush(); err != nil {
				return out, err
			}
			if out.More = time.Since(began) > maxRequestTime; out.More {
				return out, nil
			}
		}
	}
	return out, flush()
}

// keptOf returns the node pins whose content the cluster keeps.
func (h *Brought) keptOf(ctx context.Context, pins []api.NodePin) ([]cid.Cid, error) {
	kept := make([]bool, len(pins))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxStatusCalls)
	for i, pin := range pins {
		group.Go(func() (err error) {
			kept[i], err = h.keeps(groupCtx, pin)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	var cids []cid.Cid
	for i, pin := range pins {
		if kept[i] {
			cids = append(cids, pin.Cid.Cid)
		}
	}
	return cids, nil
}

// keeps reports whether the cluster keeps at least the blocks that a node pin does.
func (h *Brought) keeps(ctx context.Context, pin api.NodePin) (bool, error) {
	ours, exists, err := h.deps.State.Get(pin.Cid.Cid)
	switch {
	case err != nil:
		return false, err
	case !exists, !ours.Mode.Covers(pin.Mode):
		return false, nil
	case !layout.Of(ours).StoresBlocks():
		return h.keepsInShards(ctx, ours), nil
	case !ours.AllocatedTo(h.deps.Self):
		return h.deps.Statuses.Released(ctx, ours), nil
	}
	return h.keepsHere(ctx, ours)
}

// keepsInShards reports whether every shard of a pin has its minimum of complete copies.
func (h *Brought) keepsInShards(ctx context.Context, pin api.Pin) bool {
	statuses, ok := h.deps.Statuses.(interface {
		Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	})
	if !ok || !layout.Of(pin).ShardsHaveAll() {
		return false
	}
	info, err := statuses.Status(ctx, pin.Cid, false)
	summary := copies.Of(pin, info)
	return err == nil && summary.ShardsIntact() && summary.MinimumReached()
}

// keepsHere reports whether a pin allocated to this peer is safe from GC without the node's own
// pin. If that needs a cluster-owned pin, it also checks the node: a user who pins the same CID
// there takes that pin over, and the status does not show it.
func (h *Brought) keepsHere(ctx context.Context, pin api.Pin) (bool, error) {
	if h.deps.KeepsWanted {
		return true, nil
	}
	status, err := h.deps.Here.LocalStatus(ctx, pin.Cid)
	if err != nil || status.Status != api.StatusPinned || !status.Mode.Covers(pin.Mode) || status.Form != "" {
		return false, err
	}
	kept, err := h.deps.Node.Kept(ctx, []cid.Cid{pin.Cid.Cid})
	return err == nil && kept[0], err
}
