package leading

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// HandOver moves a pin without ever lowering its number of complete copies. addHolders allocates
// the new holders, unless that is done, and returns the pin and the holders to release (none: the
// pin stays as it is). When the other holders have the pin, HandOver releases these and calls moved
// with the last status.
func (c *Duties) handOver(ctx context.Context, l *looks, share func() (api.Pin, []peer.ID, error), moved func(api.GlobalPinInfo)) error {
	for start := time.Now(); ; {
		pin, leaving, err := share()
		if err != nil || len(leaving) == 0 {
			return err
		}
		info, err := l.Status(ctx, pin, time.Since(start)/4) // poll less often for large pins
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
		switch verdict, why := compareCopies(&pin, others, from, max(1, pin.ReplicationFactorMin)); verdict {
		case stuck:
			return errors.New(why)
		case copied:
			if err := c.release(ctx, pin, leaving); !errors.Is(err, errChanged) {
				if err == nil {
					moved(info)
				}
				return err
			}
		}
	}
}

// Release removes holders from a pin. It returns ErrChanged if the pin has a newer revision.
func (c *Duties) release(ctx context.Context, pin api.Pin, leaving []peer.ID) error {
	_, err := c.pins.Decide(ctx, pin.Cid, func(context.Context) (agreement.Command, error) {
		current, _, err := c.state.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if current.Revision != pin.Revision {
			return nil, errChanged
		}
		current.Allocations = slices.DeleteFunc(slices.Clone(current.Allocations), func(id peer.ID) bool { return slices.Contains(leaving, id) })
		return state.PinCommand{Pin: current, Expect: pin.Revision, RequestID: agreement.NewRequestID(), At: c.wall()}, nil
	})
	return err
}
