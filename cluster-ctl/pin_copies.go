package main

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// statusBatch is the number of CIDs in one request for statuses. Their URL stays below the 8 KiB that proxies accept.
const statusBatch = 100

// withCopies yields each pin with its copies. A pin whose status is not known has a summary without holders. If a
// request for statuses fails, failed returns the error that ends the listing, or nil to go on.
func withCopies(ctx context.Context, cluster *client.Client, pins iter.Seq2[api.Pin, error], failed func(error) error) iter.Seq2[copies.Summary, error] {
	return func(yield func(copies.Summary, error) bool) {
		var batch []api.Pin
		flush := func() bool {
			statuses, err := statusesOf(ctx, cluster, batch)
			if err != nil {
				if err = failed(err); err != nil {
					yield(copies.Summary{}, err)
					return false
				}
			}
			for _, pin := range batch {
				if !yield(copies.Of(pin, statuses[pin.Cid]), nil) {
					return false
				}
			}
			batch = batch[:0]
			return true
		}
		for pin, err := range pins {
			if err != nil {
				_ = flush() && yield(copies.Summary{}, err)
				return
			}
			if batch = append(batch, pin); len(batch) == statusBatch && !flush() {
				return
			}
		}
		flush()
	}
}

func statusesOf(ctx context.Context, cluster *client.Client, pins []api.Pin) (map[api.Cid]api.GlobalPinInfo, error) {
	statuses, query := map[api.Cid]api.GlobalPinInfo{}, api.StatusQuery{OmitRemote: true}
	if len(pins) == 0 {
		return statuses, nil
	}
	for _, pin := range pins {
		query.Cids = append(query.Cids, pin.Cid)
	}
	for status, err := range cluster.StatusAll(ctx, query) {
		if err != nil {
			return statuses, err
		}
		statuses[status.Cid] = status
	}
	return statuses, nil
}
