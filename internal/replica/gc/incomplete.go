package gc

import (
	"fmt"
	"math"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
)

// Limits on the pins and unpinned roots that a Guard tracks, at about 150 bytes per pin or shard and 100 per root.
const (
	maxPending  = 250_000   // above this, GC is deferred
	maxStalled  = 65_536    // further stalled pins are forgotten until they change
	maxUnpinned = 1_000_000 // above this, the tracked state is discarded and rebuilt by a scan
	maxShards   = 250_000   // the pins of further shards are not remembered
)

// incomplete tracks the pins without a known complete copy, and the horizon (see Guard). An index
// of 0 means unknown.
type incomplete struct {
	pinset Pinset

	seen    uint64 // every pin that existed at this index is in pins or was seen complete
	target  uint64 // how far the horizon may advance; at most seen
	horizon uint64

	pins     map[cid.Cid]*entry
	stalled  int                // number of stalled entries in pins
	unpinned map[cid.Cid]uint64 // roots unpinned after the horizon, with their log index
	// rootOf has the pin of each shard of the peer self, until the shard leaves unpinned. The change feed does not say
	// whose a removed shard was. It is nil if nothing asks.
	rootOf map[cid.Cid]cid.Cid
	self   peer.ID
}

// entry is a pin without a complete copy. It is pending, and so delays GC, unless its fetch has stalled.
type entry struct {
	floor    uint64 // it may depend on anything unpinned after this log index
	revision uint64
	stalled  bool
	failed   bool   // still pending only because holders are waiting to retry a failed attempt
	unlinked bool   // it may need shards that are not in the pinset yet, to which no root leads
	blocks   uint64 // highest block count of any holder so far
	why      string // why it is pending
}

func (in *incomplete) reset() { *in = incomplete{pinset: in.pinset} }

// follow applies new pinset changes, or resets the state if the change feed has dropped some.
func (in *incomplete) follow() error {
	inherited := uint64(math.MaxUint64)
	// A missing pin may have been unpinned after the changes that were read. Read again, so that the
	// pins accepted in between also protect what it may have depended on.
	for again := in.seen > 0; again; {
		applied := in.pinset.Applied()
		changes, known := in.pinset.Changes(in.seen)
		if !known || len(in.unpinned) > maxUnpinned {
			in.reset()
			return nil
		}
		again = false
		for _, change := range changes {
			passed, dropped, err := in.apply(change)
			if err != nil {
				in.reset()
				return fmt.Errorf("read the pinset: %w", err)
			}
			if applied = max(applied, change.Index); dropped {
				inherited, again = min(inherited, passed), true
			}
		}
		in.seen = applied
	}
	if inherited < math.MaxUint64 {
		for _, e := range in.pins {
			e.floor = min(e.floor, inherited)
		}
	}
	return nil
}

// apply applies one change. dropped reports that a pending pin was unpinned; later pins may link
// through it to whatever it depended on, so they inherit its floor.
func (in *incomplete) apply(change api.Change) (floor uint64, dropped bool, err error) {
	c := change.Cid.Cid
	pin, exists, err := in.pinset.Get(c)
	if err != nil {
		return 0, false, err
	}
	before, floor := in.pins[c], in.target
	if before != nil {
		floor = before.floor
		in.forget(c)
	}
	if exists {
		in.pins[c] = &entry{revision: pin.Revision, floor: floor}
		if in.noteShard(pin); before == nil || before.revision != pin.Revision {
			in.noteShardsOf(pin)
		}
	}
	if mayKeepLess(pin, exists) {
		in.unpinned[c] = change.Index
	}
	if exists && pin.Mode.MaxDepth() < 0 || before == nil || before.stalled {
		return 0, false, nil
	}
	return floor, true, nil
}

// mayKeepLess reports whether a change that left a pin like this counts as an unpin. A non-recursive pin may have been
// recursive before, and one with a size limit may have lost the only claim that allowed its size.
func mayKeepLess(pin api.Pin, exists bool) bool {
	return !exists || pin.Mode.MaxDepth() >= 0 || pin.Claimed && pin.MaxSize > 0
}

// release stops keeping the selected unpinned roots.
func (in *incomplete) release(selected func(c cid.Cid, index uint64) bool) {
	for c, index := range in.unpinned {
		if selected(c, index) {
			delete(in.unpinned, c)
			delete(in.rootOf, c)
		}
	}
}

func (in *incomplete) forget(c cid.Cid) {
	if in.pins[c].stalled {
		in.stalled--
	}
	delete(in.pins, c)
}

// toPoll lists the pending pins, and optionally the stalled ones.
func (in *incomplete) toPoll(stalled bool) []cid.Cid {
	cids := make([]cid.Cid, 0, len(in.pins))
	for c, e := range in.pins {
		if stalled || !e.stalled {
			cids = append(cids, c)
		}
	}
	return cids
}

// record applies the holders' statuses. It fails if too many pins are pending.
func (in *incomplete) record(checker *stallChecker, pins []api.Pin, infos map[cid.Cid]copies.Reports) error {
	for _, pin := range pins {
		c := pin.Cid.Cid
		e := in.pins[c]
		if e == nil || e.revision != pin.Revision { // changed since the poll
			continue
		}
		in.forget(c)
		if infos[c].HasCopy() {
			continue
		}
		e.unlinked = layout.Of(pin).MayNeedUnlinkedBlocks()
		if checker.update(e, pin, infos[c]); e.stalled {
			if in.stalled == maxStalled {
				continue
			}
			in.stalled++
		}
		in.pins[c] = e
	}
	if len(in.pins)-in.stalled > maxPending {
		return api.Errorf(api.CodeUnavailable, "more than %d pins are still being fetched and may need unpinned blocks; try again later", maxPending)
	}
	return nil
}

// advance raises the horizon, the log index up to which unpinned content may be deleted, as far as
// the pending pins allow.
func (in *incomplete) advance() {
	lowest := in.target
	for _, e := range in.pins {
		if !e.stalled {
			lowest = min(lowest, e.floor)
		}
	}
	if lowest > in.horizon {
		in.horizon = lowest
		in.release(func(_ cid.Cid, index uint64) bool { return index <= lowest })
	}
}

// awaitsShards reports whether a pending pin may need blocks that were unpinned before the horizon, as one does
// whose shards an import has yet to add.
func (in *incomplete) awaitsShards() bool {
	for _, e := range in.pins {
		if e.unlinked && !e.stalled {
			return true
		}
	}
	return false
}

// explain returns an error that says why a GC had the given outcome, naming the oldest pin that is
// still being fetched.
func (in *incomplete) explain(outcome string) error {
	var example cid.Cid
	var oldest *entry
	for c, e := range in.pins {
		if !e.stalled && (oldest == nil || e.floor < oldest.floor || e.floor == oldest.floor && e.revision < oldest.revision) {
			example, oldest = c, e
		}
	}
	if oldest == nil {
		return api.Errorf(api.CodeUnavailable, "%s because the pinset changed too fast; run the GC again", outcome)
	}
	example = owner.Cid(in.pinset, api.NewCid(example)).Cid
	which := "pin " + example.String()
	if oldest.why != "" {
		which += " (" + oldest.why + ")"
	}
	if namespaces, _ := in.namespacesOf(example); len(namespaces) > 0 && namespaces[0] != api.DefaultNamespace {
		which += " of namespace " + namespaces[0]
	}
	if others := len(in.pins) - in.stalled - 1; others > 0 {
		which += fmt.Sprintf(" and %d more", others)
	}
	cause := alerts.Cause{Cid: api.NewCid(example), Detail: outcome + " because " + which + " may still need unpinned blocks"}
	if oldest.failed {
		return api.Errorf(api.CodeUnavailable, "%w when it is retried; "+
			"retry it now with 'cluster-ctl recover %s' and run the GC again when that attempt has ended, or unpin it", cause, example)
	}
	return api.Errorf(api.CodeUnavailable, "%w; "+
		"run the GC again when 'cluster-ctl status %s' shows it as pinned or failed, or unpin it", cause, example)
}
