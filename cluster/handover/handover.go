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
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// batch is how many pins are left to the cluster in one write. In repositories
	// with LevelDB each of them takes milliseconds.
	batch = 250
	// patience is after how long a request is answered, so that who waits sees how far
	// it is.
	patience = 5 * time.Second
	// asking is how many pins the other peers are asked about at a time.
	asking = 32
)

// Node has the pins.
type Node interface {
	// UserPins yields those that the cluster did not make.
	UserPins(ctx context.Context) iter.Seq2[api.NodePin, error]
	// DropUserPins removes such pins, and says how many there were. What the cluster
	// keeps here stays.
	DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error)
	// Kept says which of these the node has a pin of the cluster's for.
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
}

// Here knows how far this peer got.
type Here interface {
	LocalStatus(ctx context.Context, c api.Cid) (api.PinInfo, error)
}

// Statuses knows how far the other peers got.
type Statuses interface {
	// Released says whether as many of a pin's holders have it as must.
	Released(ctx context.Context, pin api.Pin) bool
}

// Deps are what the pins of a peer's node are handed over with.
type Deps struct {
	Self peer.ID
	Node Node
	// KeepsWanted says that no collection takes the blocks of what the pinset asks of this
	// peer, pinned or not. One that runs elsewhere keeps nothing but what it has pins for.
	KeepsWanted bool
	State       *state.Pinset
	Agreement   *agreement.Agreement
	Here        Here
	Statuses    Statuses
}

// Brought are the pins of this peer's node that the cluster did not make.
type Brought struct{ deps Deps }

// New returns the pins of one peer's node.
func New(deps Deps) *Brought { return &Brought{deps} }

// NodePins yields the pins of this peer's node that the cluster did not make.
func (h *Brought) NodePins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return h.deps.Node.UserPins(ctx)
}

// RemoveNodePin removes one of them. Its blocks stay until garbage is collected, and
// for good if the cluster keeps them here. not_found: there is none.
func (h *Brought) RemoveNodePin(ctx context.Context, c api.Cid) error {
	dropped, err := h.deps.Node.DropUserPins(ctx, []cid.Cid{c.Cid})
	if err == nil && dropped == 0 {
		err = api.Errorf(api.CodeNotFound, "%s is no pin of this peer's IPFS node, or it is the cluster's: 'cluster-ctl pin rm' removes those", c)
	}
	return err
}

// HandOver removes those that the cluster keeps: here, or whole on as many others as
// must have them. At no moment is one of them kept by nobody. Where there are many it
// ends before it was through, and says so; it may be repeated.
func (h *Brought) HandOver(ctx context.Context) (api.Handover, error) {
	var out api.Handover
	if err := h.deps.Agreement.Barrier(ctx); err != nil { // what was just pinned counts
		return out, err
	}
	began := time.Now()
	waiting := make([]api.NodePin, 0, batch)
	leave := func() error {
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
		if waiting = append(waiting, pin); len(waiting) == batch {
			if err := leave(); err != nil {
				return out, err
			}
			if out.More = time.Since(began) > patience; out.More {
				return out, nil
			}
		}
	}
	return out, leave()
}

// keptOf returns those of the node's pins that the cluster keeps.
func (h *Brought) keptOf(ctx context.Context, pins []api.NodePin) ([]cid.Cid, error) {
	kept := make([]bool, len(pins))
	group, asked := errgroup.WithContext(ctx)
	group.SetLimit(asking)
	for i, pin := range pins {
		group.Go(func() (err error) {
			kept[i], err = h.keeps(asked, pin)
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

// keeps says whether the cluster keeps at least what a pin of the node does.
func (h *Brought) keeps(ctx context.Context, pin api.NodePin) (bool, error) {
	ours, exists, err := h.deps.State.Get(pin.Cid.Cid)
	switch {
	case err != nil:
		return false, err
	case !exists, !ours.Mode.Covers(pin.Mode):
		return false, nil
	case !ours.AllocatedTo(h.deps.Self):
		return h.deps.Statuses.Released(ctx, ours), nil
	}
	return h.keepsHere(ctx, ours)
}

// keepsHere says whether what this peer shall hold is safe from collection without a pin
// of the node's own. Where that takes a pin of the cluster's, the node is asked, too: a
// user who pins the same CID there takes such a pin over, which the status does not show.
func (h *Brought) keepsHere(ctx context.Context, pin api.Pin) (bool, error) {
	if h.deps.KeepsWanted {
		return true, nil
	}
	status, err := h.deps.Here.LocalStatus(ctx, pin.Cid)
	if err != nil || status.Status != api.StatusPinned || !status.Mode.Covers(pin.Mode) {
		return false, err
	}
	kept, err := h.deps.Node.Kept(ctx, []cid.Cid{pin.Cid.Cid})
	return err == nil && kept[0], err
}
