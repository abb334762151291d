package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multibase"
	"github.com/ugorji/go/codec"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	kuboPinPrefix, nameIndex = "/pins/pin", "/pins/index/nameIndex"
	// recoveredPinName replaces the lost name of a pin that was made outside the cluster.
	recoveredPinName = "recovered"
)

// ClusterRecords are the cluster's own records of its pins.
type ClusterRecords interface {
	// PinName returns the name of the cluster's Kubo pins.
	PinName() string
	// Owns reports whether the Kubo pin of c is the cluster's.
	Owns(ctx context.Context, c cid.Cid) (bool, error)
	// Restore writes the record for one of the cluster's Kubo pins, if it is missing.
	Restore(ctx context.Context, c cid.Cid, recursive bool) error
	// Repair makes the records consistent, and deletes those for whose CID mayHaveRoot returns false.
	Repair(ctx context.Context, mayHaveRoot func(context.Context, cid.Cid) (bool, error)) error
}

// RepairPins makes the records in store consistent after a rebuild, and otherwise does nothing. A pin
// has several keys, and any of them may have been lost. A pin without its root block is dropped: it
// protects nothing, and its removal may be what was lost. While a disk is absent, none is dropped. The
// records of corrupt blocks are deleted, because those blocks may have been salvaged. Call it before any
// other use of store.
func (r *Recovery) RepairPins(ctx context.Context, store ds.Datastore, records ClusterRecords) error {
	for _, one := range r.current() {
		if one.PinsRepaired {
			continue
		}
		p := pinRepair{store, records, findDisks(store, nil)}
		var rootless []storedPin
		err := p.restoreFromIndexes(ctx)
		if err == nil {
			rootless, err = p.restoreFromPins(ctx)
		}
		for _, pin := range rootless {
			if pin.Name != records.PinName() {
				one.DroppedPins = append(one.DroppedPins, pin.root.String()+" "+pin.Name)
			}
		}
		slices.Sort(one.DroppedPins)
		if one.DroppedPins = slices.Compact(one.DroppedPins); err == nil {
			err = r.update(one) // list the pins before they are gone
		}
		if err == nil {
			err = errors.Join(p.drop(ctx, rootless), records.Repair(ctx, p.mayHaveRoot), p.forgetCorruptBlocks(ctx), store.Sync(ctx, ds.NewKey("/")))
		}
		if one.PinsRepaired = true; err == nil {
			err = r.update(one)
		}
		if err != nil {
			return fmt.Errorf("repair the pins of the rebuilt block database: %w", err)
		}
	}
	return nil
}

// mayHaveRoot reports whether the block c is stored, may be on an absent disk, or is not needed.
func (p pinRepair) mayHaveRoot(ctx context.Context, c cid.Cid) (bool, error) {
	if _, inline := dag.Identity(c); inline || dag.IsEmpty(c) {
		return true, nil
	}
	has, err := p.store.Has(ctx, Key(c))
	return has || err == nil && len(p.disks.Absent()) > 0, err
}

type pinRepair struct {
	store   ds.Datastore
	records ClusterRecords
	disks   *Disks // may be nil
}

// storedPin is one of Kubo's pins.
type storedPin struct {
	kuboPin
	id   string
	root cid.Cid
}

// indexEntries returns the pin's keys in the indexes. Early versions of Kubo put a slash before the ID.
func (p storedPin) indexEntries() (entries [][2]ds.Key) {
	add := func(index, from string) {
		entries = append(entries, [2]ds.Key{indexEntry(index, from, p.id), indexEntry(index, from, "/"+p.id)})
	}
	if p.Mode == pinner.Direct {
		add(directIndex, p.root.KeyString())
	} else {
		add(recursiveIndex, p.root.KeyString())
	}
	if p.Name != "" {
		add(nameIndex, p.Name)
	}
	return entries
}

// restoreFromIndexes writes the pins of which only the index entry is left.
func (p pinRepair) restoreFromIndexes(ctx context.Context) error {
	for index, mode := range map[string]pinner.Mode{recursiveIndex: pinner.Recursive, directIndex: pinner.Direct} {
		for entry, err := range Scan(ctx, p.store, query.Query{Prefix: index, KeysOnly: true}) {
			if err == nil {
				err = p.restorePin(ctx, entry.Key, mode)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (p pinRepair) restorePin(ctx context.Context, entry string, mode pinner.Mode) error {
	c, err := pinCid(entry)
	if err != nil {
		return err
	}
	_, id, err := multibase.Decode(path.Base(entry))
	if err != nil {
		return fmt.Errorf("decode pin index entry %s: %w", entry, err)
	}
	key := ds.NewKey(path.Join(kuboPinPrefix, string(id)))
	if has, err := p.store.Has(ctx, key); has || err != nil {
		return err
	}
	pin := kuboPin{Cid: c.Bytes(), Mode: mode, Name: recoveredPinName}
	if owned, err := p.records.Owns(ctx, c); err != nil {
		return err
	} else if owned {
		pin.Name = p.records.PinName()
	}
	var value []byte
	if err := codec.NewEncoderBytes(&value, &codec.CborHandle{}).Encode(&pin); err != nil {
		return fmt.Errorf("encode pin: %w", err)
	}
	return p.store.Put(ctx, key, value)
}

// restoreFromPins writes the missing index entries and cluster records of the pins that have their
// root block, and returns the other pins.
func (p pinRepair) restoreFromPins(ctx context.Context) (rootless []storedPin, err error) {
	handle := &codec.CborHandle{}
	for entry, err := range Scan(ctx, p.store, query.Query{Prefix: kuboPinPrefix}) {
		if err != nil {
			return nil, err
		}
		pin := storedPin{id: path.Base(entry.Key)}
		if err = codec.NewDecoderBytes(entry.Value, handle).Decode(&pin.kuboPin); err == nil {
			pin.root, err = cid.Cast(pin.Cid)
		}
		if err != nil {
			continue // it passed its checksum, so it is as Kubo wrote it
		}
		has, err := p.mayHaveRoot(ctx, pin.root)
		if has {
			err = p.restoreKeys(ctx, pin)
		} else {
			rootless = append(rootless, pin)
		}
		if err != nil {
			return nil, err
		}
	}
	return rootless, nil
}

func (p pinRepair) restoreKeys(ctx context.Context, pin storedPin) error {
	for _, forms := range pin.indexEntries() {
		has, err := p.store.Has(ctx, forms[0])
		if !has && err == nil {
			has, err = p.store.Has(ctx, forms[1])
		}
		if !has && err == nil {
			err = p.store.Put(ctx, forms[0], nil)
		}
		if err != nil {
			return err
		}
	}
	if pin.Name != p.records.PinName() {
		return nil
	}
	return p.records.Restore(ctx, pin.root, pin.Mode == pinner.Recursive)
}

func (p pinRepair) drop(ctx context.Context, pins []storedPin) error {
	for _, pin := range pins {
		var err error
		for _, forms := range pin.indexEntries() {
			err = errors.Join(err, p.store.Delete(ctx, forms[0]), p.store.Delete(ctx, forms[1]))
		}
		if err = errors.Join(err, p.store.Delete(ctx, ds.NewKey(path.Join(kuboPinPrefix, pin.id)))); err != nil {
			return err
		}
	}
	return nil
}

func (p pinRepair) forgetCorruptBlocks(ctx context.Context) error {
	for record, err := range Scan(ctx, p.store, query.Query{Prefix: corruptPrefix.String(), KeysOnly: true}) {
		if err == nil {
			err = p.store.Delete(ctx, ds.RawKey(record.Key))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
