package receiver

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/state"
)

// copiesForEverywhere is the replication of the shards of a pin on every peer.
const copiesForEverywhere = 2

// single stores the content of one CID in the form that its pin has, or else in that of the snapshot.
func (r Receiver) single(ctx context.Context, request wire.Request) (api.RestoreResult, error) {
	lines, err := linesOfOneCid(request.Pins)
	if err == nil {
		err = r.Cluster.Barrier(ctx)
	}
	var stored [1]api.Pin
	if err == nil {
		err = r.Pinset.GetMany([]cid.Cid{lines[0].Record.Pin.Cid.Cid}, stored[:])
	}
	if err != nil {
		return api.RestoreResult{}, err
	}
	current, saved := stored[0], api.Pin{PinOptions: request.PinOptions(), Sharding: lines[0].Record.Pin.Sharding}
	switch {
	case current.RootOnly() && request.Intact:
		return r.sharded(ctx, request, lines, current)
	case current.RootOnly(): // its shards may have what the request lacks (INV-FORM)
		for _, err := range r.blocksOf(ctx, request) {
			if err != nil {
				return api.RestoreResult{}, err
			}
		}
		return r.records(ctx, request.Pins)
	case saved.RootOnly() && (current.Revision == 0 || current.Mode.MaxDepth() >= 0):
		return r.sharded(ctx, request, lines, saved)
	}
	return r.whole(ctx, request)
}

func linesOfOneCid(text []byte) (lines []importer.Line, _ error) {
	invalid := api.Errorf(api.CodeInvalid, "the request must have the pins of exactly one CID; use 'cluster-ctl backup restore'")
	for line, err := range importer.LinesOf(text).Split() {
		if lines = append(lines, line); err != nil || !line.Record.Pin.Cid.Defined() || line.Record.Pin.Cid != lines[0].Record.Pin.Cid {
			return nil, invalid
		}
	}
	if len(lines) == 0 {
		return nil, invalid
	}
	return lines, nil
}

// sharded writes the blocks into new shards like those of a pin, and imports the lines with that layout. A
// holder then traverses the DAG as for any pin by CID, and fetches what the shards lack.
func (r Receiver) sharded(ctx context.Context, request wire.Request, lines []importer.Line, like api.Pin) (result api.RestoreResult, err error) {
	wanted, err := r.shardOptions(like)
	if err != nil {
		return result, err
	}
	options, err := r.onUsablePeers(ctx, wanted)
	if err != nil {
		return result, err
	}
	narrowed, recordsForms := options.Erasure != wanted.Erasure, r.Pinset.Version() >= api.PromisesSince
	if narrowed && request.Verify { // readable stripes must not give way to fewer copies (INV-FORM)
		options.ReplicationFactorMin = wanted.Erasure.Copies()
	}
	err = r.Adder.StoreLayout(ctx, options, r.blocksOf(ctx, request), func(layout string) (err error) {
		sharding := &api.Sharding{State: api.ShardsBuilding, Layout: layout, ShardSize: options.ShardSize, Erasure: options.Erasure}
		if request.Intact {
			sharding.State = api.ShardsStored
		}
		var pins importer.Lines
		for _, line := range lines {
			if like.Revision != 0 {
				keepSavedForms(&line, like.Claimed)
			} else if narrowed && recordsForms {
				keepSavedForms(&line, true)
			}
			line.Record.Pin.Sharding = sharding
			if err := pins.AddRecord(line.Record); err != nil {
				return err
			}
		}
		if result, err = resultOf(r.Importer.Import(ctx, &pins, nil)); err == nil && request.Exists {
			r.retry(ctx, &pins)
		}
		return err
	})
	if api.CodeOf(err) == api.CodeNotEnoughPeers {
		if now, failed := r.onUsablePeers(ctx, options); failed == nil && now.Erasure != options.Erasure {
			return result, api.Errorf(api.CodeUnavailable, "a peer was lost during the request; send it again: %s", err.Error())
		}
	}
	if narrowed {
		result.Warning = narrowedWarning(lines[0].Record.Pin.Cid, wanted.Erasure, options.Erasure, recordsForms)
	}
	return result, err
}

// shardOptions returns the options of new shards like those of a pin.
func (r Receiver) shardOptions(like api.Pin) (api.PinOptions, error) {
	options := like.PinOptions
	if options.ReplicationFactorMax < 1 {
		options.ReplicationFactorMax = copiesForEverywhere
	}
	members, err := r.Pinset.Members()
	if err != nil {
		return options, err
	}
	if like.Revision == 0 { // an existing pin keeps its code, because the drain may be cancelled
		members = slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool { return m.Draining })
	}
	form := like.Sharding.Target() // the new layout also replaces that of an unfinished conversion
	if len(members) < form.Erasure.Width() {
		form = like.Sharding
	}
	options.ReplicationFactorMin, options.ShardSize = 1, form.ShardSize // the cluster may be smaller than the original
	options.Erasure = form.Erasure
	return options, nil
}

// onUsablePeers returns options with the widest code of the same parity that the leader can place now, or else
// with replicas that survive as many failures.
func (r Receiver) onUsablePeers(ctx context.Context, options api.PinOptions) (api.PinOptions, error) {
	for options.Erasure != "" {
		if _, err := r.PlaceShard(ctx, ops.PlaceShardRequest{Options: options}); api.CodeOf(err) != api.CodeNotEnoughPeers {
			return options, err
		}
		next := promise.Least(promise.Sharded(options.Erasure)).Narrowed(promise.Cluster{Live: options.Erasure.Width() - 1}, "")
		options.Erasure, options.ReplicationFactorMax = next.Form.Code(), max(options.ReplicationFactorMax, next.Copies)
	}
	return options, nil
}

func narrowedWarning(c api.Cid, wanted, got api.Erasure, recordsForms bool) string {
	remedy := "use 'cluster-ctl pin convert'"
	if recordsForms {
		remedy = "it is converted"
	}
	return fmt.Sprintf("erasure code %s needs %d usable peers, so %s is restored with %s; %s when there are enough ('cluster-ctl peers ls' shows them)",
		wanted, wanted.Width(), c, cmp.Or(string(got), "replicated shards"), remedy)
}

// keepSavedForms makes the claims of a line name their forms, which they would otherwise take from the new shards.
// Another namespace or a lack of peers may have decided those. With asClaim, a plain pin becomes a claim for that.
func keepSavedForms(line *importer.Line, asClaim bool) {
	record := &line.Record
	saved := promise.FormOf(record.Pin.Sharding)
	if len(record.Claims) == 0 && asClaim && !record.Pin.Timestamp.IsZero() {
		record.Claims = []api.Claim{state.PlainClaim(record.Pin)}
	}
	for i := range record.Claims {
		record.Claims[i].Form = cmp.Or(record.Claims[i].Form, saved)
	}
}
