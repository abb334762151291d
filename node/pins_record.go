package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/boxo/datastore/dshelp"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// clusterPinName is the name of the Kubo pins that the cluster owns. A pin with any other name is
// the user's, even if the cluster has a record for it: the user has since pinned the same CID and
// replaced it.
const clusterPinName = "holdfast"

// recordPrefix holds a record for every cluster pin. unbackedPrefix holds a second record for those
// without a Kubo pin of their own, which GC treats as roots: depth-limited pins, and pins whose
// Kubo pin belongs to the user, who may remove it.
var (
	recordPrefix   = ds.NewKey("/holdfast/pins")
	unbackedPrefix = ds.NewKey(blockrepo.UnbackedPrefix)
)

// The first byte of a pin record is the pin's mode or, if it is depth-limited, its number of
// levels. Any further bytes describe a direct pin of the user that the cluster's recursive pin replaced.
const (
	recordRecursive = 'r'
	recordDirect    = 'd'
	recordDisplaced = 'u' // followed by the name of the user's pin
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

func modeOf(record []byte) api.PinMode {
	if len(record) == 0 || record[0] == recordDirect {
		return api.ModeDirect
	}
	if mode, err := api.ModeOfDepth(int(record[0]) - 1); err == nil {
		return mode
	}
	return api.ModeRecursive
}

// kuboMode returns the mode of the Kubo pin for a record that is not depth-limited.
func kuboMode(record []byte) pinner.Mode {
	if record[0] == recordDirect {
		return pinner.Direct
	}
	return pinner.Recursive
}

func recordKey(c cid.Cid) ds.Key { return recordPrefix.Child(dshelp.NewKeyFromBinary(c.Bytes())) }

func unbackedKey(c cid.Cid) ds.Key { return unbackedPrefix.Child(dshelp.NewKeyFromBinary(c.Bytes())) }

// hasRecord reports whether the cluster has recorded a pin of c on this node that is at least as
// deep as mode.
func (o *openNode) hasRecord(ctx context.Context, c cid.Cid, mode api.PinMode) (bool, error) {
	record, err := o.core.Repo.Datastore().Get(ctx, recordKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("look up pin %s: %w", c, err)
	}
	return modeOf(record).Covers(mode), nil
}

// Pinned reports whether the cluster has pinned c and, unless the pin is depth-limited, Kubo still
// has a pin that covers it. It returns false if a user removed the Kubo pin.
func (n *Node) Pinned(ctx context.Context, c cid.Cid) (bool, error) {
	if !c.Defined() {
		return false, errUndefined
	}
	o, ctx, done, err := n.ops.begin(ctx, "look up pin")
	if err != nil {
		return false, err
	}
	defer done()
	record, err := o.core.Repo.Datastore().Get(ctx, recordKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("look up pin %s: %w", c, withCause(ctx, err))
	}
	if modeOf(record).MaxDepth() > 0 {
		return true, nil
	}
	present, err := lookupKuboPins(ctx, o.core.Pinning, c)
	if err != nil {
		return false, withCause(ctx, err)
	}
	_, recursive := present[c][pinner.Recursive]
	_, direct := present[c][pinner.Direct]
	return recursive || direct && len(record) > 0 && record[0] == recordDirect, nil
}

// Kept reports for each CID whether the cluster has pinned it on this node. It is cheap and reads no
// blocks.
func (n *Node) Kept(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	o, ctx, done, err := n.ops.begin(ctx, "look up pins")
	if err != nil {
		return nil, err
	}
	defer done()
	kept := make([]bool, len(cids))
	for i, c := range cids {
		var recorded bool
		recorded, kept[i], err = o.pinState(ctx, c)
		if err == nil && recorded && !kept[i] { // check again under the lock: a batch may be replacing Kubo's pin
			n.pinMu.Lock()
			_, kept[i], err = o.pinState(ctx, c)
			n.pinMu.Unlock()
		}
		if err != nil {
			return nil, fmt.Errorf("look up pin %s: %w", c, withCause(ctx, err))
		}
	}
	return kept, nil
}

// pinState reports whether c has a cluster pin record, and whether the pin is still in effect. Kubo
// does not update the records when it is run on the repository: 'ipfs pin rm' removes only its own
// pin, and 'ipfs repo gc' removes the blocks of a depth-limited pin, for which Kubo has no pin.
func (o *openNode) pinState(ctx context.Context, c cid.Cid) (recorded, kept bool, err error) {
	record, err := o.store.Get(ctx, recordKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return false, false, nil
	}
	if err != nil {
		return false, false, err
	}
	mode := modeOf(record)
	if mode.MaxDepth() > 0 {
		if _, inline := dag.Identity(c); inline || dag.IsEmpty(c) {
			return true, true, nil
		}
		has, err := o.store.Datastore.Has(ctx, blockrepo.Key(c))
		return true, has || err != nil, nil // an unreadable root still counts as pinned; Check reports it
	}
	kept, err = o.pinnedAs(ctx, c, pinner.Recursive)
	if err == nil && !kept && mode == api.ModeDirect {
		kept, err = o.pinnedAs(ctx, c, pinner.Direct)
	}
	return true, kept, err
}

func (o *openNode) pinnedAs(ctx context.Context, c cid.Cid, mode pinner.Mode) (bool, error) {
	found, err := o.core.Pinning.CheckIfPinnedWithType(ctx, mode, false, c)
	return len(found) == 1 && found[0].Pinned(), err
}

// eachRecord calls yield for the pin records that q selects, until it returns false.
func eachRecord(ctx context.Context, store ds.Datastore, q query.Query, yield func(c cid.Cid, record []byte) bool) error {
	for r, err := range blockrepo.Scan(ctx, store, q) {
		if err != nil {
			return err
		}
		c := cid.Undef
		raw, err := dshelp.BinaryFromDsKey(ds.RawKey("/" + ds.RawKey(r.Key).BaseNamespace()))
		if err == nil {
			c, err = cid.Cast(raw)
		}
		if err != nil {
			return fmt.Errorf("decode pin record %s: %w", r.Key, err)
		}
		if !yield(c, r.Value) {
			return nil
		}
	}
	return ctx.Err() // cancellation can end a query without an error
}
