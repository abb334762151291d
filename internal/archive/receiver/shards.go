package receiver

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
)

// single stores the content of one CID in the form that its pin has, or else in that of the snapshot.
func (r Receiver) single(ctx context.Context, request wire.Request) (api.RestoreResult, error) {
	records, err := recordsOfOneCid(request.Pins)
	if err == nil {
		err = r.Cluster.Barrier(ctx)
	}
	var stored [1]api.Pin
	if err == nil {
		err = r.Pinset.GetMany([]cid.Cid{records[0].Pin.Cid.Cid}, stored[:])
	}
	if err != nil {
		return api.RestoreResult{}, err
	}
	current, saved := stored[0], api.Pin{PinOptions: request.PinOptions(), Sharding: records[0].Pin.Sharding}
	switch {
	case current.RootOnly() && request.Intact:
		return r.sharded(ctx, request, records, current)
	case current.RootOnly(): // its shards may have what the request lacks (INV-FORM)
		for _, err := range request.Blocks() {
			if err != nil {
				return api.RestoreResult{}, err
			}
		}
		return r.records(ctx, request.Pins)
	case saved.RootOnly() && (current.Revision == 0 || current.Mode.MaxDepth() >= 0):
		return r.sharded(ctx, request, records, saved)
	}
	return r.whole(ctx, request)
}

func recordsOfOneCid(text []byte) (records []backup.Record, _ error) {
	invalid := api.Errorf(api.CodeInvalid, "the request must have the pins of exactly one CID; use 'cluster-ctl backup restore'")
	for record, err := range importer.LinesOf(text).All() {
		if records = append(records, record); err != nil || !record.Pin.Cid.Defined() || record.Pin.Cid != records[0].Pin.Cid {
			return nil, invalid
		}
	}
	if len(records) == 0 {
		return nil, invalid
	}
	return records, nil
}

// sharded writes the blocks into new shards like those of a pin, and imports the records with that layout. A
// holder then traverses the DAG as for any pin by CID, and fetches what the shards lack.
func (r Receiver) sharded(ctx context.Context, request wire.Request, records []backup.Record, like api.Pin) (result api.RestoreResult, err error) {
	options := like.PinOptions
	if options.ReplicationFactorMax < 1 {
		options.ReplicationFactorMax = max(1, writeack.Wanted(options))
	}
	options.ReplicationFactorMin, options.ShardSize = 1, like.Sharding.ShardSize // the cluster may be smaller than the original
	err = r.Adder.StoreLayout(ctx, options, request.Blocks(), func(layout string) (err error) {
		sharding := &api.Sharding{State: api.ShardsBuilding, Layout: layout, ShardSize: options.ShardSize}
		if request.Intact {
			sharding.State = api.ShardsStored
		}
		var pins importer.Lines
		for _, record := range records {
			record.Pin.Sharding = sharding
			if err := pins.AddRecord(record); err != nil {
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
