package sharding

import (
	"iter"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// minFeedBatch is the number of changes that are read one by one however few sharded pins there are.
const minFeedBatch = 256

// feedSource is the part of the pinset that a pinFeed reads.
type feedSource interface {
	Applied() uint64
	SomeChanges(since uint64, enough int) ([]api.Change, error)
	Get(cid.Cid) (api.Pin, bool, error)
	ShardedPins() iter.Seq2[api.Pin, error]
	ShardLayouts() iter.Seq2[string, error]
}

// knownPin is what a pinFeed remembers of a sharded pin. It is zero for any other.
type knownPin struct {
	revision uint64
	layouts  [2]string // its current layout and its target, which may be the same
	base     string
	unbuilt  uint64 // its size, if that is known and it is building
}

func knownPinOf(pin api.Pin) (known knownPin) {
	if s := pin.Sharding; s != nil {
		known = knownPin{revision: pin.Revision, layouts: [2]string{s.Layout, s.Target().Layout}, base: s.Base}
		if s.State == api.ShardsBuilding {
			known.unbuilt = s.Bytes
		}
	}
	return known
}

// pinFeed follows the sharded pins through the change feed, for one goroutine and leadership term.
type pinFeed struct {
	source feedSource
	// onPin is called for a pin that is or was sharded, after it has changed.
	onPin func(id api.Cid, before knownPin)
	// onLayout, which may be nil, is called for a layout that may have got a shard.
	onLayout func(layout string)

	cursor  uint64 // position in the change feed; 0 before the first pass
	pins    map[api.Cid]knownPin
	owners  map[string]api.Cid // by layout
	bases   map[api.Cid]string // of the pins that have one
	unbuilt uint64             // the sum of knownPin.unbuilt
}

func newPinFeed(source feedSource, onPin func(api.Cid, knownPin), onLayout func(string)) *pinFeed {
	return &pinFeed{source: source, onPin: onPin, onLayout: onLayout,
		pins: map[api.Cid]knownPin{}, owners: map[string]api.Cid{}, bases: map[api.Cid]string{}}
}

// follow reports the changes since its last successful call. It lists the sharded pins instead at first, if the feed
// has been trimmed, or if they are fewer than the changes, so that a bulk write of other pins costs little.
func (f *pinFeed) follow() error {
	applied := f.source.Applied()
	if applied == f.cursor {
		return nil
	}
	var changes []api.Change
	var err error
	enough := max(minFeedBatch, len(f.pins))
	if f.cursor > 0 {
		changes, err = f.source.SomeChanges(f.cursor, enough)
	}
	if f.cursor == 0 || err != nil || len(changes) >= enough {
		err = f.readAll()
	} else {
		err = f.read(changes)
	}
	if err == nil {
		f.cursor = applied
	}
	return err
}

func (f *pinFeed) read(changes []api.Change) error {
	for _, change := range changes {
		pin, _, err := f.source.Get(change.Cid.Cid)
		if err != nil {
			return err
		}
		if f.set(change.Cid, knownPinOf(pin)); pin.IsShard() && f.onLayout != nil {
			f.onLayout(pin.ShardOf)
		}
	}
	return nil
}

func (f *pinFeed) readAll() error {
	listed := make(map[api.Cid]bool, len(f.pins))
	for pin, err := range f.source.ShardedPins() {
		if err != nil {
			return err
		}
		listed[pin.Cid] = true
		f.set(pin.Cid, knownPinOf(pin))
	}
	for id := range f.pins {
		if !listed[id] {
			f.set(id, knownPin{})
		}
	}
	if f.onLayout == nil {
		return nil
	}
	for layout, err := range f.source.ShardLayouts() {
		if err != nil {
			return err
		}
		f.onLayout(layout)
	}
	return nil
}

func (f *pinFeed) set(id api.Cid, now knownPin) {
	before := f.pins[id]
	if now == before {
		return
	}
	delete(f.pins, id)
	delete(f.bases, id)
	for _, layout := range before.layouts {
		if f.owners[layout] == id {
			delete(f.owners, layout)
		}
	}
	if now != (knownPin{}) {
		f.pins[id], f.owners[now.layouts[0]], f.owners[now.layouts[1]] = now, id, id
	}
	if now.base != "" {
		f.bases[id] = now.base
	}
	f.unbuilt += now.unbuilt - before.unbuilt
	f.onPin(id, before)
}

// owned reports whether a layout is the current or the next one of a pin.
func (f *pinFeed) owned(layout string) bool { return f.owners[layout].Defined() }
