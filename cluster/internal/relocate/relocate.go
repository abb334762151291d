package relocate

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/tenantfault"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins reallocates pins and commits the changes. See leading.Pins.
type Pins interface {
	Decide(context.Context, api.Cid, func(context.Context) (agreement.Command, error)) (api.PinResult, error)
	Replace(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error)
}

// Relocator holds the dependencies that all kinds of move share.
type Relocator struct {
	State    *state.Pinset
	SpreadBy []string // the cluster's default
	Pins     Pins
	Ask      statusquery.Asker
	Watcher  *watch.Watcher
	NoteSize func(watch.Update) // remembers the size of a pin for placement
	Wall     func() time.Time
	Limits   pacing.Source
	Refunds  pacing.Refunds
}

// LimitsBytes reports whether the mover limits bytes per second, and so needs a pin's size before the move.
func (r *Relocator) LimitsBytes() bool { return r.Limits.Current().Bytes > 0 }

// PinCommand returns a command that writes pin if its revision is still expect. A coded shard with one
// holder loses the priority that repair gave its rebuild.
func (r *Relocator) PinCommand(pin api.Pin, expect uint64) state.PinCommand {
	if pin.Priority == api.PriorityHigh && layout.Of(pin).SettledInStripe() {
		pin.Priority = owner.Of(r.State, pin).Priority
	}
	return state.PinCommand{Pin: pin, Expect: expect, RequestID: agreement.NewRequestID(), At: r.Wall()}
}

// Update commits the command that change returns for the current version of a pin. It calls change
// again if the pin is written concurrently.
func (r *Relocator) Update(ctx context.Context, id api.Cid,
	change func(ctx context.Context, pin api.Pin, exists bool) (agreement.Command, error)) (api.PinResult, error) {
	return r.Pins.Decide(ctx, id, func(ctx context.Context) (agreement.Command, error) {
		pin, exists, err := r.State.Get(id.Cid)
		if err != nil {
			return nil, err
		}
		return change(ctx, pin, exists)
	})
}

// Reallocate runs the allocator on a pin, passes the bytes of any new holders to spend, and returns
// the pin as it is then. The error is agreement.ErrNothingToDo if the pin needs no change, is gone,
// is pinned on every peer, or is rejected by the optional skip.
func (r *Relocator) Reallocate(ctx context.Context, id api.Cid, skip func(api.Pin) bool, spend func(uint64)) (api.Pin, error) {
	var current api.Pin
	result, err := r.Update(ctx, id, func(ctx context.Context, pin api.Pin, exists bool) (agreement.Command, error) {
		if current = pin; !exists || pin.IsEverywhere() || skip != nil && skip(pin) {
			return nil, agreement.ErrNothingToDo
		}
		return r.Pins.Replace(ctx, pin, nil, false)
	})
	if err != nil {
		return current, err
	}
	spend(r.BytesToFetch(ctx, current, result.Pin, 0))
	return result.Pin, nil
}

// Without returns the ids that are not in remove, in a new slice.
func Without(ids, remove []peer.ID) []peer.ID {
	return slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { return slices.Contains(remove, id) })
}

// ErrChanged means that a pin was written after its status was checked.
var ErrChanged = errors.New("pin changed concurrently")

// HandOver moves a pin without ever lowering its number of complete copies. addHolders allocates
// the new holders, unless that is done, and returns the pin and the holders to release (none: the
// pin stays as it is). When the remaining holders have the pin, HandOver releases the leaving ones
// and calls moved, if not nil, with the last status.
func (r *Relocator) HandOver(ctx context.Context, addHolders func() (api.Pin, []peer.ID, error),
	moved func(api.GlobalPinInfo)) error {
	progress := r.Follow()
	defer progress.Close()
	for {
		pin, leaving, err := addHolders()
		if err != nil || len(leaving) == 0 {
			return err
		}
		info, err := progress.Next(ctx, pin)
		if errors.Is(err, ErrChanged) {
			continue
		}
		if err != nil {
			return err
		}
		var others, from []api.PinInfoShort
		for _, id := range pin.Allocations {
			if short := copies.In(info).Holder(id).PinInfoShort; slices.Contains(leaving, id) {
				from = append(from, short)
			} else {
				others = append(others, short)
			}
		}
		switch verdict, why := layout.Of(pin).MayRelease(others, from, max(1, pin.ReplicationFactorMin)); verdict {
		case layout.Stuck:
			return r.StuckError(info, why)
		case layout.Copied:
			if err := r.Release(ctx, pin, leaving); !errors.Is(err, ErrChanged) {
				if err == nil && moved != nil {
					moved(info)
				}
				return err
			}
		}
	}
}

// StuckError returns the error of a move whose verdict is Stuck. It does not fail the worker if the holders
// lack only content that a tenant has yet to provide.
func (r *Relocator) StuckError(info api.GlobalPinInfo, why string) error {
	if !copies.In(info).Any(func(h copies.Holder) bool { return h.State() == copies.Complete }) && tenantfault.Pin(r.State, info) {
		return worker.Expected(errors.New(why))
	}
	return errors.New(why)
}

// Release removes holders from a pin. It returns ErrChanged if the pin has a newer revision.
func (r *Relocator) Release(ctx context.Context, pin api.Pin, leaving []peer.ID) error {
	_, err := r.Update(ctx, pin.Cid, func(_ context.Context, current api.Pin, _ bool) (agreement.Command, error) {
		if current.Revision != pin.Revision {
			return nil, ErrChanged
		}
		current.Allocations = Without(current.Allocations, leaving)
		return r.PinCommand(current, pin.Revision), nil
	})
	return err
}

// BytesToFetch returns the bytes that the holders added between before and after must fetch. If
// size is 0 (unknown) and bytes are limited, it queries the old holders for the size.
func (r *Relocator) BytesToFetch(ctx context.Context, before, after api.Pin, size uint64) uint64 {
	fixed, known := layout.Of(after).FetchSize()
	if known {
		size = fixed
	}
	added := uint64(0)
	for _, id := range after.Allocations {
		if !before.AllocatedTo(id) {
			added++
		}
	}
	if added > 0 && size == 0 && !known && r.LimitsBytes() {
		for _, info := range r.Ask.Holdings(ctx, before) {
			for _, holder := range copies.In(info).Holders() {
				if holder.Finished() {
					size = max(size, holder.Bytes)
				}
			}
		}
	}
	return added * size
}

// Account passes the size of a successfully moved pin to spend. With a byte limit it does nothing,
// because the bytes were counted before the move.
func (r *Relocator) Account(moved error, pin api.Pin, info api.GlobalPinInfo, spend func(uint64)) {
	if moved == nil && !r.LimitsBytes() {
		spend(layout.Of(pin).Stored(copies.In(info).Bytes))
	}
}
