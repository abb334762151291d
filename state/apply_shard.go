package state

import (
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// setSharding gives a command's pin the Sharding, ShardOf and Stripe with which it replaces old, or rejects it. It
// must be the command's last check.
func (t *tx) setSharding(s *txPin, old, pin *statepb.Pin, change *statepb.ShardingChange) (Result, error) {
	if pin.Sharding = old.GetSharding(); change != nil {
		pin.Sharding = change.To
	}
	if old != nil {
		pin.ShardOf, pin.Stripe = old.ShardOf, old.Stripe
	}
	if layout.IsShard(pin) {
		pin.Type = statepb.Type_SHARD
	}
	if err := layout.CheckSharding(s.cidBytes(), pin); err != nil {
		return reject(api.CodeInvalid, "pin %s: %w", s.c, err), nil
	}
	if result, err := t.checkSiblings(s, old, pin); result.Err != nil || err != nil {
		return result, err
	}
	pin.ReplicationMax = layout.ReplicationMax(pin)
	if change.GetTo() == nil {
		return Result{}, nil
	}
	ids := layout.LayoutsOf(pin)
	if change.Leased {
		written := ids[0]
		if change.To.GetNext().GetShards() > 0 {
			written = ids[1]
		}
		if lease, err := t.records.get(layout.RecordKey(ShardLeaseKind, "", written)); err != nil {
			return Result{}, err
		} else if lease == nil {
			return reject(api.CodeInvalid, "the shards of %s may have been removed, because their lease ended before it was pinned; add the content again", s.c), nil
		}
	}
	return t.takeLayouts(s, slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(layout.LayoutsOf(old), id) }))
}

// takeLayouts notes that a pin gets layouts, unless another pin has one of them.
func (t *tx) takeLayouts(s *txPin, ids []string) (Result, error) {
	for _, id := range ids {
		if taken, err := t.layoutTaken(id); err != nil {
			return Result{}, err
		} else if taken {
			return reject(api.CodeInvalid, "pin %s cannot have layout %s, which belongs to another pin", s.c, id), nil
		}
	}
	if t.layouts == nil {
		t.layouts = map[string]*txPin{}
	}
	for _, id := range ids {
		t.layouts[id] = s
	}
	return Result{}, nil
}

func (t *tx) layoutTaken(id string) (bool, error) {
	last := t.layouts[id]
	if last == nil {
		prefix := layout.AppendLayoutKey(nil, layout.PrefixSharded, []byte(id))
		err := layout.Scan(t.g.db, prefix, func(key, _ []byte) error {
			c, err := cid.Cast(key[len(prefix):])
			if err == nil {
				last = t.pins.find(c)
			}
			return err
		})
		if err != nil || last == nil {
			return false, err
		}
	}
	other, err := t.pins.stored(last)
	return slices.Contains(layout.LayoutsOf(other), id), err
}
