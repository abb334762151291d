package receiver

import (
	"cmp"
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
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
	options := like.PinOptions
	if options.ReplicationFactorMax < 1 {
		options.ReplicationFactorMax = copiesForEverywhere
	}
	members, err := r.Pinset.Members()
	if err != nil {
		return result, err
	}
	if like.Revision == 0 { // an existing pin keeps its code, because the drain may be cancelled
		members = slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool { return m.Draining })
	}
	form := like.Sharding.Target() // the new layout also replaces that of an unfinished conversion
	if len(members) < form.Erasure.Width() {
		form = like.Sharding
	}
	options.ReplicationFactorMin, options.ShardSize = 1, form.ShardSize // the cluster may be smaller than the original
	if len(members) >= form.Erasure.Width() {                           // otherwise the importer has warned that the shards get replicas
		options.Erasure = form.Erasure
	}
	err = r.Adder.StoreLayout(ctx, options, r.blocksOf(ctx, request), func(layout string) (err error) {
		sharding := &api.Sharding{State: api.ShardsBuilding, Layout: layout, ShardSize: options.ShardSize, Erasure: options.Erasure}
		if request.Intact {
			sharding.State = api.ShardsStored
		}
		var pins importer.Lines
		for _, line := range lines {
			if like.Revision != 0 {
				keepSavedForms(&line, like)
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
	return result, err
}

// keepSavedForms makes the claims of a line name their forms, which they would otherwise take from the current pin.
// Another namespace may have chosen that one.
func keepSavedForms(line *importer.Line, current api.Pin) {
	record := &line.Record
	saved := promise.FormOf(record.Pin.Sharding)
	if len(record.Claims) == 0 && current.Claimed && !record.Pin.Timestamp.IsZero() {
		record.Claims = []api.Claim{state.PlainClaim(record.Pin)}
	}
	for i := range record.Claims {
		record.Claims[i].Form = cmp.Or(record.Claims[i].Form, saved)
	}
}
