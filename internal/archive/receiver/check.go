package receiver

import (
	"context"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
)

const maxChecked = 10_000

// check returns the state of those CIDs of body that are denied or pinned.
func (r Receiver) check(ctx context.Context, body []byte) (states []api.RestoreState, _ error) {
	cids, err := parseCids(body, maxChecked)
	if err != nil {
		return nil, err
	}
	if err := r.Cluster.Barrier(ctx); err != nil {
		return nil, err
	}
	pins := make([]api.Pin, len(cids))
	if err := r.Pinset.GetMany(cids, pins); err != nil {
		return nil, err
	}
	pinned := pins[:0]
	for i, pin := range pins {
		switch denied, err := r.Denies(cids[i].Hash()); {
		case err != nil:
			return nil, err
		case denied:
			states = append(states, api.RestoreState{Cid: api.NewCid(cids[i]), Denied: true})
		case pin.Revision != 0:
			pinned = append(pinned, pin)
		}
	}
	for i, info := range statusquery.Over(r.Cluster).Durability(ctx, pinned...) {
		summary := copies.Of(pinned[i], info)
		holders := summary.Pin.Allocations
		if pinned[i].RootOnly() { // its blocks do not go to them
			holders = nil
		}
		states = append(states, api.RestoreState{Cid: info.Cid, Mode: summary.Pin.Mode, Holders: holders,
			Copies: summary.Complete, Needed: summary.StoredAt(), Pending: summary.Fetching + summary.Waiting})
	}
	return states, nil
}

func parseCids(body []byte, limit int) (cids []cid.Cid, _ error) {
	for text := range strings.FieldsSeq(string(body)) {
		c, err := api.DecodeCid(text)
		if err != nil {
			return nil, err
		}
		if cids = append(cids, c.Cid); len(cids) > limit {
			return nil, api.Errorf(api.CodeTooLarge, "the request has too many CIDs; send at most %d", limit)
		}
	}
	return cids, nil
}
