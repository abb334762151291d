package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// formerClusterPinName is the name given to pins that the cluster has handed over to the user.
const formerClusterPinName = "left by a cluster"

// userPins holds the methods of Node that move pins between the user and the cluster. Embedding it
// puts them in the method set of Node as well as *Node, like those of blockReader.
type userPins struct{ node *Node }

// UserPins yields the node's pins that the cluster did not make: those of an adopted Kubo
// repository, and those made with Kubo while the peer was stopped. An error ends the sequence.
func (u userPins) UserPins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return func(yield func(api.NodePin, error) bool) {
		o, ctx, done, err := u.node.ops.begin(ctx, "list user pins")
		if err != nil {
			yield(api.NodePin{}, err)
			return
		}
		defer done()
		if err := o.eachUserPin(ctx, yield); err != nil {
			yield(api.NodePin{}, fmt.Errorf("list user pins: %w", withCause(ctx, err)))
		}
	}
}

func (o *openNode) eachUserPin(ctx context.Context, yield func(api.NodePin, error) bool) error {
	names := blockrepo.PinNames{Store: o.store}
	for pin, err := range o.store.Pins(ctx) {
		if err != nil {
			return err
		}
		found := api.NodePin{Cid: api.NewCid(pin.Cid), Mode: api.ModeDirect}
		if pin.Recursive {
			found.Mode = api.ModeRecursive
		}
		switch found.Name, err = names.Of(ctx, pin); {
		case errors.Is(err, ds.ErrNotFound):
		case err != nil:
			return err
		case found.Name != clusterPinName && !yield(found, nil):
			return nil
		}
	}
	return o.displacedPins(ctx, yield)
}

// displacedPins yields the users' direct pins that were replaced in Kubo by recursive cluster pins.
func (o *openNode) displacedPins(ctx context.Context, yield func(api.NodePin, error) bool) error {
	return eachRecord(ctx, o.store, query.Query{Prefix: recordPrefix.String()}, func(c cid.Cid, record []byte) bool {
		if len(record) < 2 || record[1] != recordDisplaced {
			return true
		}
		return yield(api.NodePin{Cid: api.NewCid(c), Mode: api.ModeDirect, Name: string(record[2:])}, nil)
	})
}

// DropUserPins durably removes the users' pins for cids and returns how many there were. It ignores
// other CIDs. A cluster pin that relied on a removed pin gets its own Kubo pin.
func (u userPins) DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error) {
	if len(cids) == 0 {
		return 0, nil
	}
	err = u.node.updatePins(ctx, "drop user pins", func(ctx context.Context, b *pinBatch) error {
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
		relied := len(record) > 0 && modeOf(record).MaxDepth() <= 0 // the cluster's pin relied on the user's
		if !relied || record[0] == recordDirect {
			if err := b.pinner.Unpin(ctx, c, mode == pinner.Recursive); err != nil && !errors.Is(err, pinner.ErrNotPinned) {
				return was, err
			}
		}
		if !relied {
			continue
		}
		// Until the cluster has its own Kubo pin, the record under unbackedPrefix keeps the blocks from GC.
		if err := b.pinner.PinWithMode(ctx, c, kuboMode(record), clusterPinName); err != nil {
			return was, err
		}
		if err := b.records.Delete(ctx, unbackedKey(c)); err != nil {
			return was, err
		}
	}
	if len(record) > 1 { // also forget the user's direct pin that the cluster's pin replaced
		return true, b.records.Put(ctx, recordKey(c), record[:1])
	}
	return was, nil
}

// ClusterPins yields the CIDs that the cluster has pinned on this node. An error ends the sequence.
func (u userPins) ClusterPins(ctx context.Context) iter.Seq2[cid.Cid, error] {
	return func(yield func(cid.Cid, error) bool) {
		o, ctx, done, err := u.node.ops.begin(ctx, "list cluster pins")
		if err != nil {
			yield(cid.Undef, err)
			return
		}
		defer done()
		q := query.Query{Prefix: recordPrefix.String(), KeysOnly: true}
		if err := eachRecord(ctx, o.store, q, func(c cid.Cid, _ []byte) bool { return yield(c, nil) }); err != nil {
			yield(cid.Undef, fmt.Errorf("list cluster pins: %w", withCause(ctx, err)))
		}
	}
}

// LeaveToUser durably converts cluster pins into user pins.
func (u userPins) LeaveToUser(ctx context.Context, cids []cid.Cid) error {
	if len(cids) == 0 {
		return nil
	}
	return u.node.updatePins(ctx, "leave pins to the user", func(ctx context.Context, b *pinBatch) error {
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
	return b.deleteRecords(ctx, c)
}

// NameKeys returns the names of the node's IPNS keys, sorted. The node's own key, "self", is
// among them only if a name was published with it.
func (u userPins) NameKeys(ctx context.Context) ([]string, error) {
	o, ctx, done, err := u.node.ops.begin(ctx, "list the IPNS keys")
	if err != nil {
		return nil, err
	}
	defer done()
	names, err := o.core.Repo.Keystore().List()
	if err != nil {
		return nil, fmt.Errorf("list the IPNS keys: %w", err)
	}
	published, err := o.core.Repo.Datastore().Has(ctx, namesys.IpnsDsKey(ipns.NameFromPeer(o.core.Identity)))
	if err != nil {
		return nil, fmt.Errorf("look up the node's IPNS record: %w", withCause(ctx, err))
	}
	if published {
		names = append(names, "self")
	}
	slices.Sort(names)
	return names, nil
}
