package relocate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins is a subset of leading.Pins.
type Pins interface {
	Decide(context.Context, api.Cid, func(context.Context) (agreement.Command, error)) (api.PinResult, error)
}

// Statuses is a subset of leading.Statuses.
type Statuses interface {
	StatusOf(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo
}

// Relocator holds the dependencies that all kinds of move share.
type Relocator struct {
	State      *state.Pinset
	Pins       Pins
	Statuses   Statuses
	Wall       func() time.Time
	LimitBytes bool // the mover limits bytes per second, so it needs a pin's size before the move
}

// PinCommand returns a command that writes pin if its revision is still expect.
func (r *Relocator) PinCommand(pin api.Pin, expect uint64) state.PinCommand {
	return state.PinCommand{Pin: pin, Expect: expect, RequestID: agreement.NewRequestID(), At: r.Wall()}
}

// ErrChanged means that a pin was written after its status was checked.
var ErrChanged = errors.New("pin changed concurrently")

// HandOver moves a pin without ever lowering its number of complete copies. addHolders allocates
// the new holders, unless that is done, and returns the pin and the holders to release (none: the
// pin stays as it is). When the other holders have the pin, HandOver releases these and calls moved
// with the last status.
func (r *Relocator) HandOver(ctx context.Context, p *Poller, addHolders func() (api.Pin, []peer.ID, error),
	moved func(api.GlobalPinInfo)) error {
	for start := time.Now(); ; {
		pin, leaving, err := addHolders()
		if err != nil || len(leaving) == 0 {
			return err
		}
		info, err := p.Status(ctx, pin, time.Since(start)/4) // poll less often for large pins
		if err != nil {
			return err
		}
		var others, from []api.PinInfoShort
		for _, id := range pin.Allocations {
			if short := info.PeerMap[id.String()]; slices.Contains(leaving, id) {
				from = append(from, short)
			} else {
				others = append(others, short)
			}
		}
		switch verdict, why := CompareCopies(&pin, others, from, max(1, pin.ReplicationFactorMin)); verdict {
		case Stuck:
			return errors.New(why)
		case Copied:
			if err := r.Release(ctx, pin, leaving); !errors.Is(err, ErrChanged) {
				if err == nil {
					moved(info)
				}
				return err
			}
		}
	}
}

// Release removes holders from a pin. It returns ErrChanged if the pin has a newer revision.
func (r *Relocator) Release(ctx context.Context, pin api.Pin, leaving []peer.ID) error {
	_, err := r.Pins.Decide(ctx, pin.Cid, func(context.Context) (agreement.Command, error) {
		current, _, err := r.State.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if current.Revision != pin.Revision {
			return nil, ErrChanged
		}
		current.Allocations = slices.DeleteFunc(slices.Clone(current.Allocations), func(id peer.ID) bool { return slices.Contains(leaving, id) })
		return r.PinCommand(current, pin.Revision), nil
	})
	return err
}

// Verdict says whether the leaving holders of a pin may be released.
type Verdict int

// The verdicts.
const (
	InProgress Verdict = iota // the other holders are fetching the pin
	Copied                    // the other holders have the pin
	Stuck                     // the other holders will not have it soon
)

// CompareCopies checks that there are at least wanted other holders and that each has a complete
// copy or, if no leaving holder has one, at least as many blocks. The string explains any verdict but
// Copied.
//
// The blocks of a pin that exceeds its max-size go with the next GC. They count only if all leaving
// holders also refused the pin and never had a complete copy.
func CompareCopies(pin *api.Pin, others, leaving []api.PinInfoShort, wanted int) (Verdict, string) {
	if len(others) < wanted {
		return Stuck, fmt.Sprintf("only %d other peers can hold the pin and %d are needed; "+
			"restart the peers that are down, add peers, or lower its replication factors", len(others), wanted)
	}
	complete, refused, blocks := false, true, uint64(0)
	for _, short := range leaving {
		refused = refused && short.Status == api.StatusPinError && short.Reason == api.ReasonTooLarge
		switch short.Status {
		case api.StatusPinError, api.StatusUnexpectedlyUnpinned:
			blocks = max(blocks, short.Blocks)
		default:
			complete = true // or may be soon, or the status is unknown
		}
	}
	out, why := Copied, ""
	for _, short := range others {
		tooLarge := pin.MaxSize > 0 && short.ErrorCode == api.CodeTooLarge
		switch {
		case short.Status == api.StatusPinned, !complete && short.Blocks >= blocks && (refused || !tooLarge):
		case refused && tooLarge && pin.Exceeded(short.Bytes): // no peer can fetch more of it
		case short.Status&(api.StatusError|api.StatusUnexpectedlyUnpinned) != 0:
			why := fmt.Sprintf("%s does not have it: %s", short.PeerName, short.Error)
			if tooLarge && pin.Exceeded(short.Bytes) {
				why += "; pin it again with a larger --max-size, or without one"
			}
			return Stuck, why
		default:
			out, why = InProgress, fmt.Sprintf("%s is still fetching it", short.PeerName)
		}
	}
	return out, why
}

// BytesToFetch returns the bytes that the holders added between before and after must fetch. If
// size is 0 (unknown) and LimitBytes is set, it queries the old holders for the size.
func (r *Relocator) BytesToFetch(ctx context.Context, before, after api.Pin, size uint64) uint64 {
	added := uint64(0)
	for _, id := range after.Allocations {
		if !before.AllocatedTo(id) {
			added++
		}
	}
	if added > 0 && size == 0 && r.LimitBytes {
		for _, info := range r.Statuses.StatusOf(ctx, []api.Pin{before}, api.StatusQuery{Filter: api.StatusPinned}) {
			size = SizeOf(info)
		}
	}
	return added * size
}

// Account reports the size of a successfully moved pin to spend, unless BytesToFetch has queried it.
func (r *Relocator) Account(moved error, info api.GlobalPinInfo, spend func(uint64)) {
	if moved == nil && !r.LimitBytes {
		spend(SizeOf(info))
	}
}

// SizeOf returns the largest size that a holder reports for a pin, or 0.
func SizeOf(info api.GlobalPinInfo) uint64 {
	bytes := uint64(0)
	for _, short := range info.PeerMap {
		bytes = max(bytes, short.Bytes)
	}
	return bytes
}
