package state

import (
	"bytes"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// setSharding gives a command's pin the Sharding and ShardOf with which it replaces old, or rejects it. It
// must be the command's last check.
func (t *tx) setSharding(s *txPin, old, pin *statepb.Pin, change *statepb.ShardingChange) (Result, error) {
	if pin.Sharding = old.GetSharding(); change != nil {
		pin.Sharding = change.To
	}
	if old != nil {
		pin.ShardOf = old.ShardOf
	}
	if layout.IsShard(pin) {
		pin.Type = statepb.Type_SHARD
	}
	if err := layout.CheckSharding(pin); err != nil {
		return reject(api.CodeInvalid, "pin %s: %w", s.c, err), nil
	}
	if change.GetTo() == nil {
		return Result{}, nil
	}
	id := change.To.Layout
	if change.Leased {
		if lease, err := t.records.get(layout.RecordKey(ShardLeaseKind, "", string(id))); err != nil {
			return Result{}, err
		} else if lease == nil {
			return reject(api.CodeInvalid, "the shards of %s may have been removed, because their lease ended before it was pinned; add the content again", s.c), nil
		}
	}
	if bytes.Equal(id, old.GetSharding().GetLayout()) {
		return Result{}, nil
	}
	return t.takeLayout(s, id)
}

// takeLayout notes that a pin gets a layout, unless another one has it.
func (t *tx) takeLayout(s *txPin, id []byte) (Result, error) {
	last := t.layouts[string(id)]
	if last == nil {
		prefix := layout.AppendLayoutKey(nil, layout.PrefixSharded, id)
		err := layout.Scan(t.g.db, prefix, func(key, _ []byte) error {
			c, err := cid.Cast(key[len(prefix):])
			if err == nil {
				last = t.pins.find(c)
			}
			return err
		})
		if err != nil {
			return Result{}, err
		}
	}
	if last != nil {
		if other, err := t.pins.stored(last); err != nil {
			return Result{}, err
		} else if bytes.Equal(other.GetSharding().GetLayout(), id) {
			return reject(api.CodeInvalid, "pin %s cannot have layout %s, which belongs to another pin", s.c, id), nil
		}
	}
	if t.layouts == nil {
		t.layouts = map[string]*txPin{}
	}
	t.layouts[string(id)] = s
	return Result{}, nil
}
