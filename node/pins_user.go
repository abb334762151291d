package node

import (
	"context"
	"errors"
	"fmt"
	"iter"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/api"
)

// formerClusterPinName is the name given to pins that the cluster has handed over to the user.
const formerClusterPinName = "left by a cluster"

type userPins struct{ node *Node }

// UserPins yields the node's pins that the cluster did not make: those of an adopted Kubo
// repository, and those made with Kubo while the peer was stopped. An error ends the sequence.
func (u userPins) UserPins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return func(yield func(api.NodePin, error) bool) {
		o, ctx, done, err := u.node.begin(ctx, "list user pins")
		if err != nil {
			yield(api.NodePin{}, err)
			return
		}
		defer done()
		ctx, cancel := context.WithCancel(ctx) // stops the goroutines that fill the channels
		defer cancel()
		for _, kind := range []struct {
			mode api.PinMode
			pins <-chan pinner.StreamedPin
		}{{api.ModeRecursive, o.core.Pinning.RecursiveKeys(ctx, true)}, {api.ModeDirect, o.core.Pinning.DirectKeys(ctx, true)}} {
			for pin := range kind.pins {
				if pin.Err != nil {
					yield(api.NodePin{}, fmt.Errorf("list user pins: %w", withCause(ctx, pin.Err)))
					return
				}
				if pin.Pin.Name != clusterPinName && !yield(api.NodePin{Cid: api.NewCid(pin.Pin.Key), Mode: kind.mode, Name: pin.Pin.Name}, nil) {
					return
				}
			}
		}
		if err = ctx.Err(); err == nil { // cancellation closes the channels without an error
			err = o.displacedPins(ctx, yield)
		}
		if err != nil {
			yield(api.NodePin{}, fmt.Errorf("list user pins: %w", withCause(ctx, err)))
		}
	}
}

// displacedPins yields the users' direct pins that recursive cluster pins have displaced.
func (o *openNode) displacedPins(ctx context.Context, yield func(api.NodePin, error) bool) error {
	records, err := o.core.Repo.Datastore().Query(ctx, query.Query{Prefix: recordPrefix.String()})
	if err != nil {
		return err
	}
	defer records.Close()
	for r := range records.Next() {
		if r.Error != nil {
			return r.Error
		}
		if len(r.Value) < 2 || r.Value[1] != recordDisplaced {
			continue
		}
		c, err := cidOfKey(r.Key)
		if err != nil {
			return err
		}
		if !yield(api.NodePin{Cid: api.NewCid(c), Mode: api.ModeDirect, Name: string(r.Value[2:])}, nil) {
			return nil
		}
	}
	return nil
}

// DropUserPins durably removes the users' pins for cids and returns how many there were. It ignores
// other CIDs. A cluster pin that relied on a removed pin gets its own Kubo pin.
func (u userPins) DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error) {
	if len(cids) == 0 {
		return 0, nil
	}
	err = updatePins(ctx, u.node, "drop user pins", func(ctx context.Context, b *pinBatch) error {
		present, err := lookupKuboPins(ctx, b.pinner, cids...)
		if err != nil {
			return err
		}
		for _, c := range cids {
			was, err := b.drop(ctx, c, present[c])
			if err != nil {
				return fmt.Errorf("%s: %w", c, err)
			}
			if was {
				dropped++
			}
		}
		return nil
	})
	return dropped, err
}

func (b *pinBatch) drop(ctx context.Context, c cid.Cid, present map[pinner.Mode]string) (was bool, err error) {
	record, err := b.record(ctx, c)
	if err != nil {
		return false, err
	}
	for mode, name := range present {
		if name == clusterPinName {
			continue
		}
		was = true
		if len(record) == 0 || modeOf(record).MaxDepth() > 0 {
			if err := b.pinner.Unpin(ctx, c, mode == pinner.Recursive); err != nil && !errors.Is(err, pinner.ErrNotPinned) {
				return was, err
			}
			continue
		}
		// The cluster's pin relied on the user's. Its unbacked record protects the blocks until it has its
		// own Kubo pin.
		ours := pinner.Recursive
		if record[0] == recordDirect {
			ours = pinner.Direct
			if err := b.pinner.Unpin(ctx, c, mode == pinner.Recursive); err != nil && !errors.Is(err, pinner.ErrNotPinned) {
				return was, err
			}
		}
		if err := b.pinner.PinWithMode(ctx, c, ours, clusterPinName); err != nil {
			return was, err
		}
		if err := b.records.Delete(ctx, unbackedKey(c)); err != nil {
			return was, err
		}
	}
	if len(record) > 1 { // also forget the user's displaced pin
		return true, b.records.Put(ctx, recordKey(c), record[:1])
	}
	return was, nil
}

// ClusterPins yields the CIDs that the cluster has pinned on this node. An error ends the sequence.
func (u userPins) ClusterPins(ctx context.Context) iter.Seq2[cid.Cid, error] {
	return func(yield func(cid.Cid, error) bool) {
		o, ctx, done, err := u.node.begin(ctx, "list cluster pins")
		if err != nil {
			yield(cid.Undef, err)
			return
		}
		defer done()
		records, err := o.core.Repo.Datastore().Query(ctx, query.Query{Prefix: recordPrefix.String(), KeysOnly: true})
		if err != nil {
			yield(cid.Undef, fmt.Errorf("list cluster pins: %w", withCause(ctx, err)))
			return
		}
		defer records.Close()
		for r := range records.Next() {
			c, err := cidOfKey(r.Key)
			if r.Error != nil {
				err = fmt.Errorf("list cluster pins: %w", withCause(ctx, r.Error))
			}
			if !yield(c, err) || err != nil {
				return
			}
		}
		if ctx.Err() != nil { // cancellation ends the query without an error
			yield(cid.Undef, fmt.Errorf("list cluster pins: %w", withCause(ctx, ctx.Err())))
		}
	}
}

// LeaveToUser durably converts cluster pins into user pins.
func (u userPins) LeaveToUser(ctx context.Context, cids []cid.Cid) error {
	if len(cids) == 0 {
		return nil
	}
	return updatePins(ctx, u.node, "leave pins to the user", func(ctx context.Context, b *pinBatch) error {
		present, err := lookupKuboPins(ctx, b.pinner, cids...)
		if err != nil {
			return err
		}
		for _, c := range cids {
			if err := b.leave(ctx, c, present[c]); err != nil {
				return fmt.Errorf("%s: %w", c, err)
			}
		}
		return nil
	})
}

func (b *pinBatch) leave(ctx context.Context, c cid.Cid, present map[pinner.Mode]string) error {
	record, err := b.record(ctx, c)
	if err != nil || len(record) == 0 {
		return err
	}
	if len(present) == 0 { // the pin is depth-limited, or relied on a user's pin that is gone
		present = map[pinner.Mode]string{pinner.Direct: clusterPinName} // Kubo has no depth-limited pins
		if modeOf(record) == api.ModeRecursive {
			present = map[pinner.Mode]string{pinner.Recursive: clusterPinName}
		}
	}
	for mode, name := range present {
		if name != clusterPinName {
			continue
		}
		if err := b.pinner.PinWithMode(ctx, c, mode, formerClusterPinName); err != nil {
			return err
		}
	}
	if err := b.records.Delete(ctx, unbackedKey(c)); err != nil {
		return err
	}
	return b.records.Delete(ctx, recordKey(c))
}
