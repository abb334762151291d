package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// ownName is the name of Kubo pins that are ours. A pin of another name is the
// user's, even where our record says that we made one: the user has since
// pinned the same CID and so replaced it.
const ownName = "holdfast"

// ownPrefix holds a record for every pin of ours, and lentPrefix a second one
// where the pin in Kubo is the user's, who may remove it.
var (
	ownPrefix  = ds.NewKey("/holdfast/pins")
	lentPrefix = ds.NewKey("/holdfast/lent")
)

// The first byte of a record is the mode asked for, or how many levels the pin has; what
// follows, if anything, is the user's direct pin that a recursive one of ours took the place of.
const (
	recordRecursive = 'r'
	recordDirect    = 'd'
	recordDisplaced = 'u' // then the name of the user's direct pin
)

func recordOf(mode api.PinMode) []byte {
	switch depth := mode.MaxDepth(); {
	case depth < 0:
		return []byte{recordRecursive}
	case depth == 0:
		return []byte{recordDirect}
	default:
		return []byte{dag.LevelsOf(depth)}
	}
}

// modeOf is the mode that a record was made for.
func modeOf(record []byte) api.PinMode {
	if len(record) == 0 || record[0] == recordDirect {
		return api.ModeDirect
	}
	if mode, err := api.ModeOfDepth(int(record[0]) - 1); err == nil {
		return mode
	}
	return api.ModeRecursive
}

// keeps says whether there is a pin of ours that has all that one of this mode has.
func (o *opened) keeps(ctx context.Context, c cid.Cid, mode api.PinMode) (bool, error) {
	record, err := o.core.Repo.Datastore().Get(ctx, ownKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("look up pin %s: %w", c, err)
	}
	return modeOf(record).Covers(mode), nil
}

func ownKey(c cid.Cid) ds.Key  { return ownPrefix.Child(dshelp.NewKeyFromBinary(c.Bytes())) }
func lentKey(c cid.Cid) ds.Key { return lentPrefix.Child(dshelp.NewKeyFromBinary(c.Bytes())) }

// pinBatch is one call of Pin or Unpin: records are written together, Kubo's
// pinner does not sync in between, and one flush ends it.
type pinBatch struct {
	node    *Node
	store   ds.Batching
	pinner  pinner.Pinner
	records ds.Batch
	fresh   *blockrepo.NewPins // into records
}

// withPins runs change as one batch and makes it durable.
func withPins(ctx context.Context, n *Node, what string, change func(context.Context, *pinBatch) error) error {
	o, ctx, done, err := n.begin(ctx, what)
	if err != nil {
		return err
	}
	defer done()
	release, err := n.gate.Touch(ctx)
	if err != nil {
		return ended(ctx, err)
	}
	defer release()
	n.pinMu.Lock()
	defer n.pinMu.Unlock()
	store := o.core.Repo.Datastore()
	records, err := store.Batch(ctx)
	if err != nil {
		return fmt.Errorf("%s: begin batch: %w", what, err)
	}
	if auto, ok := o.core.Pinning.(interface{ SetAutosync(bool) bool }); ok {
		defer auto.SetAutosync(auto.SetAutosync(false))
	}
	b := &pinBatch{node: n, store: store, pinner: o.core.Pinning, records: records, fresh: blockrepo.PinsInto(records, ownName)}
	if err := change(ctx, b); err != nil {
		// Pins that were made without a record are found again by their name.
		return fmt.Errorf("%s: %w", what, errors.Join(ended(ctx, err), b.pinner.Flush(ctx)))
	}
	// Blocks first, where they are apart: the pinner's own flush does not sync them.
	if g, ok := store.(*blockrepo.Store); !ok || !g.OneLog() {
		if err := store.Sync(ctx, blockstore.BlockPrefix); err != nil {
			return fmt.Errorf("%s: sync blocks: %w", what, ended(ctx, err))
		}
	}
	if err := records.Commit(ctx); err != nil {
		return fmt.Errorf("%s: write records: %w", what, ended(ctx, blockrepo.Full(err)))
	}
	// The flush syncs the datastore that holds the records too.
	if err := b.pinner.Flush(ctx); err != nil {
		return fmt.Errorf("%s: flush: %w", what, ended(ctx, blockrepo.Full(err)))
	}
	return nil
}

var errUndefined = api.Errorf(api.CodeInvalid, "the CID of the pin is missing")

// Pin records pins as ours; their blocks were fetched. When it returns all are
// durable, or none need be. Pins that the user made stay as they are.
func (n *Node) Pin(ctx context.Context, pins []api.Pin) error {
	if len(pins) == 0 {
		return nil
	}
	for _, p := range pins {
		if !p.Cid.Defined() {
			return errUndefined
		}
	}
	err := withPins(ctx, n, "pin", func(ctx context.Context, b *pinBatch) error {
		present, err := b.present(ctx, pins)
		if err != nil {
			return err
		}
		times := make(map[api.Cid]int, len(pins))
		for _, p := range pins {
			times[p.Cid]++
		}
		for _, p := range pins {
			if err := b.pin(ctx, p, present, times[p.Cid] == 1); err != nil {
				return fmt.Errorf("%s: %w", p.Cid, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if o := n.current(); o != nil {
		if err := o.announce(pins, n.config.Provide); err != nil {
			n.logger.Warn("new pins are not announced", "count", len(pins), "err", err)
		}
	}
	for _, p := range pins {
		n.settled(p.Cid.Cid)
	}
	return nil
}

// kuboPins are the pins that Kubo has of some CIDs, at most one each.
type kuboPins map[cid.Cid]map[pinner.Mode]string // value: name

func (b *pinBatch) present(ctx context.Context, pins []api.Pin) (kuboPins, error) {
	cids := make([]cid.Cid, 0, len(pins))
	for _, p := range pins {
		cids = append(cids, p.Cid.Cid)
	}
	return lookup(ctx, b.pinner, cids...)
}

func lookup(ctx context.Context, p pinner.Pinner, cids ...cid.Cid) (kuboPins, error) {
	out := kuboPins{}
	for _, mode := range []pinner.Mode{pinner.Recursive, pinner.Direct} {
		// Each costs a search, and Kubo keeps no direct pin beside a recursive one.
		cids = slices.DeleteFunc(slices.Clone(cids), func(c cid.Cid) bool { return out[c] != nil })
		found, err := p.CheckIfPinnedWithType(ctx, mode, true, cids...)
		if err != nil {
			return nil, fmt.Errorf("look up pins: %w", err)
		}
		for _, f := range found {
			if !f.Pinned() {
				continue
			}
			if out[f.Key] == nil {
				out[f.Key] = map[pinner.Mode]string{}
			}
			out[f.Key][mode] = f.Name
		}
	}
	return out, nil
}

// pin makes one pin. once says that the batch has no other of its CID, which would ask the pinner for it.
func (b *pinBatch) pin(ctx context.Context, p api.Pin, present kuboPins, once bool) error {
	c, record := p.Cid.Cid, recordOf(p.Mode)
	if p.Mode.MaxDepth() > 0 {
		return b.pinLevels(ctx, c, record, present)
	}
	recursive, hasRecursive := present[c][pinner.Recursive]
	direct, hasDirect := present[c][pinner.Direct]
	switch {
	case hasRecursive && recursive != ownName, hasDirect && direct != ownName && record[0] == recordDirect:
		// The user's pin keeps at least as much; ours takes over if it goes.
		return b.lend(ctx, c, record)
	case record[0] == recordRecursive && hasRecursive, record[0] == recordDirect && hasDirect:
		old, err := b.record(ctx, c)
		if err != nil {
			return err
		}
		if len(old) > 1 {
			record = append(record, old[1:]...)
		}
		// A change from some levels was interrupted after Kubo had the pin.
		if err := b.records.Delete(ctx, lentKey(c)); err != nil {
			return err
		}
		return b.records.Put(ctx, ownKey(c), record)
	case record[0] == recordDirect && hasRecursive: // ours: the mode was changed
		if err := b.release(ctx, c); err != nil {
			return err
		}
		if restored, err := lookup(ctx, b.pinner, c); err != nil {
			return err
		} else if len(restored[c]) > 0 {
			return b.lend(ctx, c, record)
		}
	case hasDirect && direct != ownName:
		record = append(append(record, recordDisplaced), direct...)
	}
	mode := pinner.Recursive
	if record[0] == recordDirect {
		mode = pinner.Direct
	}
	var err error
	if once && len(present[c]) == 0 {
		err = b.fresh.Add(ctx, c, mode)
	} else {
		err = b.pinner.PinWithMode(ctx, c, mode, ownName)
	}
	if err != nil {
		return err
	}
	if err := b.records.Delete(ctx, lentKey(c)); err != nil {
		return err
	}
	// A pin asked for twice in one batch is present the second time.
	present[c] = map[pinner.Mode]string{mode: ownName}
	return b.records.Put(ctx, ownKey(c), record)
}

// pinLevels records a pin of some levels. Kubo has none like it, so our collection alone
// keeps it.
func (b *pinBatch) pinLevels(ctx context.Context, c cid.Cid, record []byte, present kuboPins) error {
	if len(present[c]) > 0 {
		if err := b.release(ctx, c); err != nil {
			return err
		}
		left, err := lookup(ctx, b.pinner, c)
		if err != nil {
			return err
		}
		present[c] = left[c]
	}
	return b.lend(ctx, c, record)
}

// lend records a pin of ours that no pin of ours in Kubo keeps: the user has one there.
func (b *pinBatch) lend(ctx context.Context, c cid.Cid, record []byte) error {
	if err := b.records.Put(ctx, lentKey(c), record); err != nil {
		return err
	}
	return b.records.Put(ctx, ownKey(c), record)
}

func (b *pinBatch) record(ctx context.Context, c cid.Cid) ([]byte, error) {
	record, err := b.store.Get(ctx, ownKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return nil, nil
	}
	return record, err
}

// release removes the Kubo pin of ours, if there is one, and gives the user
// back the direct pin that it had displaced.
func (b *pinBatch) release(ctx context.Context, c cid.Cid) error {
	record, err := b.record(ctx, c)
	if err != nil {
		return err
	}
	present, err := lookup(ctx, b.pinner, c)
	if err != nil {
		return err
	}
	for mode, name := range present[c] {
		if name != ownName {
			continue
		}
		if err := b.pinner.Unpin(ctx, c, mode == pinner.Recursive); err != nil && !errors.Is(err, pinner.ErrNotPinned) {
			return err
		}
		if len(record) > 1 && record[1] == recordDisplaced {
			return b.pinner.PinWithMode(ctx, c, pinner.Direct, string(record[2:]))
		}
	}
	return nil
}

// Unpin removes pins of ours; what is not pinned by us is left alone, without
// error. When it returns the removal is durable. Blocks stay until collected.
func (n *Node) Unpin(ctx context.Context, cids []cid.Cid) error {
	if len(cids) == 0 {
		return nil
	}
	if slices.Contains(cids, cid.Undef) {
		return errUndefined
	}
	err := withPins(ctx, n, "unpin", func(ctx context.Context, b *pinBatch) error {
		for _, c := range cids {
			if err := b.release(ctx, c); err != nil {
				return fmt.Errorf("%s: %w", c, err)
			}
			if err := b.records.Delete(ctx, lentKey(c)); err != nil {
				return err
			}
			if err := b.records.Delete(ctx, ownKey(c)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	n.collector.unpinned.Store(true)
	for _, c := range cids {
		n.settled(c)
	}
	return nil
}

// Pinned says whether a CID is pinned by us, and Kubo indeed keeps it, if that can: a user
// who removed the pin by other means makes this false.
func (n *looking) Pinned(ctx context.Context, c cid.Cid) (bool, error) {
	if !c.Defined() {
		return false, errUndefined
	}
	o, ctx, done, err := n.begin(ctx, "look up pin")
	if err != nil {
		return false, err
	}
	defer done()
	record, err := o.core.Repo.Datastore().Get(ctx, ownKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("look up pin %s: %w", c, ended(ctx, err))
	}
	if modeOf(record).MaxDepth() > 0 {
		return true, nil
	}
	present, err := lookup(ctx, o.core.Pinning, c)
	if err != nil {
		return false, ended(ctx, err)
	}
	if _, ok := present[c][pinner.Recursive]; ok {
		return true, nil
	}
	_, ok := present[c][pinner.Direct]
	return ok && len(record) > 0 && record[0] == recordDirect, nil
}

// knowPins has the store remember which CIDs are pinned, and forget those that were, once a day.
func knowPins(ctx context.Context, store *blockrepo.Store, logger *slog.Logger) {
	for {
		if err := store.KnowPins(ctx); err != nil && ctx.Err() == nil {
			logger.Warn("pinning takes longer than it need", "error", err)
		}
		if gclock.Sleep(ctx, 24*time.Hour) != nil {
			return
		}
	}
}
