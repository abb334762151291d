package drain

import (
	"cmp"
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// retainedWindow is how many pins that await their new holders are kept in memory per draining peer.
const retainedWindow = 4096

// retained tracks the pins that a draining peer still stores, though they are allocated to other
// peers that lack them: repair moved them while the peer was down. There may be millions, and
// fetching them takes hours. So they are counted in one full listing, polled one window at a time,
// and listed in full again when none is left.
type retained struct {
	id       peer.ID
	window   []api.Pin // the pins being polled; at most retainedWindow
	after    api.Cid   // the last pin of the window
	rest     uint64    // upper bound on the retained pins after the window
	problems []api.DrainProblem
}

func (k *retained) count() uint64 { return uint64(len(k.window)) + k.rest }

// checkRetained finds the pins that a draining peer still stores and their new holders lack. Only
// that peer can list what it stores, so a drain cannot finish while it is down.
func (d *source) checkRetained(ctx context.Context, id peer.ID) {
	k := d.retained[id]
	if k == nil {
		k = &retained{id: id}
		d.retained[id] = k
	}
	k.problems = nil
	err := d.recheckWindow(ctx, k)
	if err == nil && len(k.window) == 0 && k.rest > 0 {
		err = d.scanRetained(ctx, k, false)
	}
	if err == nil && len(k.window) == 0 {
		k.after = api.Cid{}
		err = d.scanRetained(ctx, k, true)
	}
	if err != nil {
		k.problems = append(k.problems, api.DrainProblem{Error: "cannot check whether the peer has the only copy of a pin: " + err.Error() +
			". Start it and leave it running; if it is permanently lost, remove it with 'cluster-ctl peers rm'"})
	}
	if ctx.Err() != nil {
		return
	}
	d.progress.update([]peer.ID{id}, func(s *peerProgress) {
		s.retained = k.count()
		s.found = slices.Concat(k.problems, s.found)
	})
}

// recheckWindow drops from the window the pins that their holders now have.
func (d *source) recheckWindow(ctx context.Context, k *retained) error {
	before := k.window
	k.window = nil
	for batch := range slices.Chunk(before, relocate.BatchSize) {
		pins := make([]api.Pin, 0, len(batch))
		for _, pin := range batch {
			current, exists, err := d.State.Get(pin.Cid.Cid)
			if err != nil {
				return err
			}
			if exists && !current.AllocatedTo(k.id) {
				pins = append(pins, current)
			}
		}
		d.collectRetained(ctx, k, pins, nil)
	}
	return ctx.Err()
}

// scanRetained lists the peer's pins after the window until the window is full. With all, it
// continues to the end and counts the rest.
func (d *source) scanRetained(ctx context.Context, k *retained, all bool) error {
	rest := k.rest
	k.rest = 0
	var pins []api.Pin
	var has []api.PinInfoShort
	for info, err := range d.Statuses.StatusesAt(ctx, k.id, api.StatusQuery{After: k.after}) {
		if err != nil {
			return err
		}
		pin, exists, err := d.State.Get(info.Cid.Cid)
		if err != nil {
			return err
		}
		if !exists || pin.AllocatedTo(k.id) {
			continue
		}
		if pins, has = append(pins, pin), append(has, info.PinInfoShort); len(pins) < relocate.BatchSize {
			continue
		}
		d.collectRetained(ctx, k, pins, has)
		pins, has = nil, nil
		if len(k.window) == retainedWindow && !all {
			k.rest = max(k.rest, rest-min(rest, retainedWindow))
			return nil
		}
	}
	d.collectRetained(ctx, k, pins, has)
	return ctx.Err()
}

// collectRetained adds the pins that their holders lack to the window, or counts them if it is
// full. has holds the draining peer's statuses; if nil, they are queried.
func (d *source) collectRetained(ctx context.Context, k *retained, pins []api.Pin, has []api.PinInfoShort) {
	infos := d.Relocator.Ask.Holdings(ctx, pins...)
	for i, pin := range pins {
		verdict, why := layout.InProgress, "" // this peer is shutting down and has no member list
		if i < len(infos) {
			own := copies.In(infos[i]).Holder(k.id).PinInfoShort
			if has != nil {
				own = has[i]
			} else if own.Status == api.StatusRemote {
				continue // the peer has unpinned it, or is down; the next listing shows which
			}
			if verdict, why = compareRetained(pin, own, infos[i]); d.awaitsConfirmation(k.id, own, copies.Of(pin, infos[i])) {
				verdict, why = layout.InProgress, cmp.Or(own.Error, "its holders are verifying their copies")+"; leave this peer running"
			}
		}
		if verdict == layout.Copied {
			continue
		}
		if len(k.problems) < relocate.MaxExamples {
			k.problems = append(k.problems, api.DrainProblem{Cid: pin.Cid, Name: pin.Name, Error: why})
		}
		if len(k.window) == retainedWindow {
			k.rest++
			continue
		}
		k.window, k.after = append(k.window, pin), pin.Cid
	}
}

// awaitsConfirmation reports whether a peer keeps a pin only until its holders have hashed it, or have repaired what
// that has found (INV-INTACT). A peer whose IPFS node is down neither unpins nor supplies anything.
func (d *source) awaitsConfirmation(id peer.ID, own api.PinInfoShort, have copies.Summary) bool {
	view, _ := d.Peers.View(id)
	if view.Report.NodeError != "" || own.Status&(api.StatusPinned|api.StatusUnpinQueued|api.StatusUnpinning) == 0 {
		return false
	}
	repairs := func(h copies.Holder) bool {
		return (h.State() == copies.Waiting || h.State() == copies.Fetching) && (h.Reason == api.ReasonBadBlock || h.Reason == api.ReasonIncomplete)
	}
	claims, err := d.State.ClaimsOn(have.Pin.Cid.Cid)
	return err != nil || have.SafeToDrop(id, claims) || have.Any(repairs)
}

// compareRetained checks whether the holders of a pin have as much of it as its former holder.
func compareRetained(pin api.Pin, has api.PinInfoShort, info api.GlobalPinInfo) (layout.Verdict, string) {
	if has.Status.Match(api.StatusUnpinQueued | api.StatusUnpinning | api.StatusUnpinError) {
		has.Status = api.StatusPinError // the status does not say whether the copy is complete, so compare blocks
		if len(has.Shallow) == 0 {      // the peer may keep an earlier, shallower pin even if it abandoned this one
			has.Reason = ""
		}
	}
	var holders []api.PinInfoShort
	for _, holder := range pin.Allocations {
		holders = append(holders, copies.In(info).Holder(holder).PinInfoShort)
	}
	verdict, why := layout.Of(pin).MayRelease(holders, []api.PinInfoShort{has}, 1)
	switch verdict {
	case layout.InProgress:
		why = "its new holders are still fetching it; leave this peer running until they have it"
	case layout.Stuck:
		why = "its new holders do not have it yet: " + why + ". Leave this peer running until they do"
	}
	return verdict, why
}
