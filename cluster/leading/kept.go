package leading

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// retainedWindow is how many retained pins are kept in memory per peer.
const openKept = 4096

// retained tracks the pins that a draining peer still stores, though they are allocated to other
// peers that lack them: repair moved them while the peer was down. There may be millions, and
// fetching them takes hours. So they are counted in one full listing, polled one window at a time,
// and listed in full again when none is left.
type kept struct {
	id    peer.ID
	open  []api.Pin // the current window
	after api.Cid   // the last pin of the window
	rest  uint64    // upper bound on the retained pins after the window
	found []api.DrainProblem
}

func (k *kept) left() uint64 { return uint64(len(k.open)) + k.rest }

// checkRetained updates the retained pins of a draining peer. Only that peer can list what it
// stores, so a drain cannot finish while it is down.
func (d *draining) lookAtKept(ctx context.Context, id peer.ID) {
	k := d.kept[id]
	if k == nil {
		k = &kept{id: id}
		d.kept[id] = k
	}
	k.found = nil
	err := d.lookAgain(ctx, k)
	if err == nil && len(k.open) == 0 && k.rest > 0 {
		err = d.lookThrough(ctx, k, false)
	}
	if err == nil && len(k.open) == 0 {
		k.after = api.Cid{}
		err = d.lookThrough(ctx, k, true)
	}
	if err != nil {
		k.found = append(k.found, api.DrainProblem{Error: "cannot check whether the peer has the only copy of a pin: " + err.Error() +
			". Start it and leave it running; if it is permanently lost, remove it with 'cluster-ctl peers rm'"})
	}
	if ctx.Err() != nil {
		return
	}
	d.c.drains.update([]peer.ID{id}, func(s *drainState) {
		s.kept = k.left()
		s.found = slices.Concat(k.found, s.found)
	})
}

// recheckWindow drops from the window the pins that their holders now have.
func (d *draining) lookAgain(ctx context.Context, k *kept) error {
	before := k.open
	k.open = nil
	for batch := range slices.Chunk(before, lookBatch) {
		pins := make([]api.Pin, 0, len(batch))
		for _, pin := range batch {
			current, exists, err := d.c.state.Get(pin.Cid.Cid)
			if err != nil {
				return err
			}
			if exists && !current.AllocatedTo(k.id) {
				pins = append(pins, current)
			}
		}
		d.compareAll(ctx, k, pins, nil)
	}
	return ctx.Err()
}

// scanRetained lists the peer's pins after the window until the window is full. With all, it
// continues to the end and counts the rest.
func (d *draining) lookThrough(ctx context.Context, k *kept, all bool) error {
	rest := k.rest
	k.rest = 0
	var pins []api.Pin
	var has []api.PinInfoShort
	for info, err := range d.c.statuses.StatusesAt(ctx, k.id, api.StatusQuery{After: k.after}) {
		if err != nil {
			return err
		}
		pin, exists, err := d.c.state.Get(info.Cid.Cid)
		if err != nil {
			return err
		}
		if !exists || pin.AllocatedTo(k.id) {
			continue
		}
		if pins, has = append(pins, pin), append(has, info.PinInfoShort); len(pins) < lookBatch {
			continue
		}
		d.compareAll(ctx, k, pins, has)
		pins, has = nil, nil
		if len(k.open) == openKept && !all {
			k.rest = max(k.rest, rest-min(rest, openKept))
			return nil
		}
	}
	d.compareAll(ctx, k, pins, has)
	return ctx.Err()
}

// collectRetained adds the pins that their holders lack to the window, or counts them if it is
// full. has holds the draining peer's statuses; if nil, they are queried.
func (d *draining) compareAll(ctx context.Context, k *kept, pins []api.Pin, has []api.PinInfoShort) {
	infos := d.c.statuses.StatusOf(ctx, pins, api.StatusQuery{})
	for i, pin := range pins {
		verdict, why := underWay, "" // this peer is shutting down and has no member list
		if i < len(infos) {
			own := infos[i].PeerMap[k.id.String()]
			if has != nil {
				own = has[i]
			} else if own.Status == api.StatusRemote {
				continue // the peer has unpinned it, or is down; the next listing shows which
			}
			verdict, why = compareKept(pin, own, infos[i])
		}
		if verdict == copied {
			continue
		}
		if len(k.found) < problemsKept {
			k.found = append(k.found, api.DrainProblem{Cid: pin.Cid, Name: pin.Name, Error: why})
		}
		if len(k.open) == openKept {
			k.rest++
			continue
		}
		k.open, k.after = append(k.open, pin), pin.Cid
	}
}

// compareRetained checks whether the holders of a pin have as much of it as its former holder.
func compareKept(pin api.Pin, has api.PinInfoShort, info api.GlobalPinInfo) (verdict, string) {
	if has.Status.Match(api.StatusUnpinQueued | api.StatusUnpinning | api.StatusUnpinError) {
		has.Status, has.Reason = api.StatusPinError, "" // the status does not say whether the copy is complete, so compare blocks
	}
	var holders []api.PinInfoShort
	for _, holder := range pin.Allocations {
		holders = append(holders, info.PeerMap[holder.String()])
	}
	verdict, why := compareCopies(&pin, holders, []api.PinInfoShort{has}, 1)
	switch verdict {
	case underWay:
		why = "its new holders are still fetching it; leave this peer running until they have it"
	case stuck:
		why = "its new holders do not have it yet: " + why + ". Leave this peer running until they do"
	}
	return verdict, why
}
