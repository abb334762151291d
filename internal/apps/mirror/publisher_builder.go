package mirror

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

const maxBuffered = 250_000 // changes that are held in memory before they are written to the index

// A builder keeps the index of a namespace up to date. It scans the namespace once, and from then on
// reads its change feed.
type builder struct {
	Deps
	namespace string
	base      cid.Cid // the last committed root

	index      pinindex.Index
	scanned    bool
	cursor     uint64              // position in the change feed
	incomplete *watch.Subscription // the pins that have no complete copy yet

	rebuilding bool    // base is unreadable, so index was started from nothing
	lacking    api.Cid // the pin without a copy that stopped the last rebuild

	put    []pinindex.Entry
	remove []cid.Cid
}

// update brings the index up to date, and calls commit if it has not been committed yet. The new blocks
// are safe from GC until commit returns. After an error, the next update starts with a scan.
func (b *builder) update(ctx context.Context, commit func(pinindex.Index) error) (err error) {
	if b.scanned {
		if err := b.readChanges(ctx); err != nil {
			b.scanned = false // usually the feed has been trimmed
		} else if len(b.put)+len(b.remove) == 0 {
			return nil
		}
	}
	ctx = writeowner.With(ctx, "the index of a published pinset")
	release, err := b.Node.Lease(ctx)
	if err == nil {
		defer release()
		err = b.write(ctx, commit)
	}
	b.scanned = err == nil
	return err
}

func (b *builder) write(ctx context.Context, commit func(pinindex.Index) error) error {
	if !b.scanned {
		if err := b.scan(ctx); err != nil {
			return err
		}
	}
	if err := b.flush(ctx); err != nil || b.scanned && b.index.Root == b.base {
		return err
	}
	if err := commit(b.index); err != nil {
		return err
	}
	b.base, b.rebuilding = b.index.Root, false
	return nil
}

func (b *builder) flush(ctx context.Context) error {
	write := func(ctx context.Context, block blocks.Block) error {
		return b.Node.PutBlocks(ctx, []blocks.Block{block})
	}
	index, err := b.index.Update(ctx, b.read, write, b.put, b.remove)
	b.index, b.put, b.remove = index, nil, nil
	return err
}

// published reports whether a pin belongs in the index. The cluster's own records, indexes and MFS trees do not.
func published(pin api.Pin) bool {
	return !pin.IsFiles() && pin.Metadata[records.MetaKind] == "" && pin.Metadata[metaIndex] == ""
}

func (b *builder) add(pin api.Pin, size uint64) {
	e := pinindex.Entry{Cid: pin.Cid.Cid, Name: strings.ToValidUTF8(pin.Name, "?"), Size: size, Mode: pin.Mode}
	if err := e.Validate(); err != nil {
		b.Logger.Warn("a pin is left out of the published pinset", "namespace", b.namespace, "err", err)
		return
	}
	b.put = append(b.put, e)
}

// scan compares the entire namespace with the last committed index. A listed pin whose size is unknown,
// for example because its holders are down, keeps its entry. So an index whose blocks are gone is rebuilt
// only if every size is known: it could otherwise lack such pins, and followers would unpin them.
func (b *builder) scan(ctx context.Context) (err error) {
	b.cursor, b.put, b.remove = b.Pinset.Applied(), nil, nil
	err = b.openBase(ctx)
	if b.rebuilding = errors.Is(err, api.ErrNotFound); b.rebuilding {
		b.index, b.remove = pinindex.Index{}, nil
		err = b.checkLacking(ctx)
	}
	if err != nil {
		return err
	}
	for pin, err := range b.Cluster.Sizes(ctx, api.PinFilter{Namespace: b.namespace}) {
		switch {
		case err != nil:
			return err
		case !published(pin.Pin):
		case pin.Bytes == nil && b.rebuilding:
			b.lacking = pin.Cid
			return b.errLacking()
		case pin.Bytes == nil:
			b.incomplete.Add(b.namespace, pin.Cid)
		default:
			b.add(pin.Pin, *pin.Bytes)
		}
		if len(b.put) >= maxBuffered {
			if err := b.flush(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// openBase reads the last committed index, and collects the entries that no longer belong in it.
func (b *builder) openBase(ctx context.Context) (err error) {
	if b.index, err = pinindex.Open(ctx, b.read, b.base); err != nil {
		return err
	}
	return b.index.Each(ctx, b.read, func(e pinindex.Entry) error {
		pin, exists, err := b.Pinset.View(b.namespace, e.Cid)
		if !exists || !published(pin) {
			b.remove = append(b.remove, e.Cid)
		}
		return err
	})
}

// checkLacking fails if the pin that stopped the last rebuild would stop this one, which saves asking about all others.
func (b *builder) checkLacking(ctx context.Context) error {
	if !b.lacking.Defined() {
		return nil
	}
	if pin, exists, err := b.Pinset.View(b.namespace, b.lacking.Cid); err != nil || !exists || !published(pin) {
		return err
	}
	if sizes, err := b.sizes(ctx, b.namespace, []api.Cid{b.lacking}); err != nil || len(sizes) > 0 {
		return err
	}
	return b.errLacking()
}

func (b *builder) errLacking() error {
	return api.Errorf(api.CodeUnavailable, "no connected node has the index; it is rebuilt once every pin of the namespace has a copy, "+
		"and %s has none; provide or unpin such pins (see 'cluster-ctl status --namespace %s')", b.lacking, b.namespace)
}

// readChanges collects the entries of the pins that have changed or become complete.
func (b *builder) readChanges(ctx context.Context) error {
	applied := b.Pinset.Applied()
	changes, err := b.Pinset.NamespaceChanges(b.namespace, b.cursor, maxBuffered)
	if err != nil {
		return err
	}
	if len(changes) < maxBuffered {
		b.cursor = applied
	}
	due := map[api.Cid]bool{}
	for _, change := range changes {
		due[change.Cid], b.cursor = true, max(b.cursor, change.Index)
	}
	for _, u := range b.incomplete.Take() {
		// refresh applies the namespace's own depth and limits.
		if u.Gone || u.Copies().Any(func(h copies.Holder) bool { return h.Complete() || len(h.Shallow) > 0 }) {
			due[u.Pin.Cid] = true
		}
	}
	for cids := range slices.Chunk(slices.Collect(maps.Keys(due)), statusBatch) {
		if err := b.refresh(ctx, cids); err != nil {
			return err
		}
	}
	return nil
}

func (b *builder) refresh(ctx context.Context, cids []api.Cid) error {
	pins := map[api.Cid]api.Pin{}
	for _, c := range cids {
		pin, exists, err := b.Pinset.View(b.namespace, c.Cid)
		switch {
		case err != nil:
			return err
		case exists && published(pin):
			pins[c] = pin
		default:
			b.remove = append(b.remove, c.Cid)
			b.incomplete.Remove(c)
		}
	}
	sizes, err := b.sizes(ctx, b.namespace, slices.Collect(maps.Keys(pins)))
	for c, size := range sizes {
		b.add(pins[c], size)
		b.incomplete.Remove(c)
		delete(pins, c)
	}
	b.incomplete.Add(b.namespace, slices.Collect(maps.Keys(pins))...)
	return err
}
