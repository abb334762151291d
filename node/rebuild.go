package node

import (
	"context"
	"errors"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// recoverAndOpen rebuilds the block database if it is corrupt, and opens the node. Some corruption is
// found only when the node reads its records, so a failure to open is followed by a second check.
func (n *Node) recoverAndOpen(ctx, closing context.Context) (*openNode, error) {
	if _, err := n.recovery.Run(ctx); err != nil {
		if locked, _ := fsrepo.LockedByOtherProcess(n.config.Dir); locked {
			return nil, errInUse(n.config.Dir)
		}
		return nil, err
	}
	o, err := n.openCore(closing)
	if err == nil {
		return o, nil
	}
	rebuilt, failed := n.recovery.Run(ctx)
	if !rebuilt {
		return nil, errors.Join(err, failed, n.recovery.Refused())
	}
	return n.openCore(closing)
}

// salvagedRecords repairs the cluster's pin records in a rebuilt database.
type salvagedRecords struct{ store ds.Datastore }

func (salvagedRecords) PinName() string { return clusterPinName }

func (s salvagedRecords) Owns(ctx context.Context, c cid.Cid) (bool, error) {
	recorded, err := s.store.Has(ctx, recordKey(c))
	if !recorded {
		return false, err
	}
	unbacked, err := s.store.Has(ctx, unbackedKey(c))
	return !unbacked, err
}

func (s salvagedRecords) Restore(ctx context.Context, c cid.Cid, recursive bool) error {
	if recursive {
		return s.putIfMissing(ctx, c, recordOf(api.ModeRecursive))
	}
	return s.putIfMissing(ctx, c, recordOf(api.ModeDirect))
}

func (s salvagedRecords) putIfMissing(ctx context.Context, c cid.Cid, record []byte) error {
	if has, err := s.store.Has(ctx, recordKey(c)); has || err != nil {
		return err
	}
	return s.store.Put(ctx, recordKey(c), record)
}

func (s salvagedRecords) Repair(ctx context.Context, mayHaveRoot func(context.Context, cid.Cid) (bool, error)) error {
	err := s.each(ctx, unbackedPrefix, func(c cid.Cid, record []byte) error { return s.putIfMissing(ctx, c, record) })
	if err != nil {
		return err
	}
	err = s.each(ctx, recordPrefix, func(c cid.Cid, _ []byte) error {
		if has, err := mayHaveRoot(ctx, c); has || err != nil {
			return err
		}
		return errors.Join(s.store.Delete(ctx, unbackedKey(c)), s.store.Delete(ctx, recordKey(c)), announce.DeleteInner(ctx, s.store, c))
	})
	return errors.Join(err, s.store.Delete(ctx, ds.RawKey(innerIndexedKey))) // the longer lists of inner CIDs are not salvaged
}

func (s salvagedRecords) each(ctx context.Context, prefix ds.Key, visit func(cid.Cid, []byte) error) (failed error) {
	err := eachRecord(ctx, s.store, query.Query{Prefix: prefix.String()}, func(c cid.Cid, record []byte) bool {
		failed = visit(c, record)
		return failed == nil
	})
	return errors.Join(err, failed)
}
