package asking

import (
	"context"
	"errors"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// entry is a candidate of a search: a pin, or one claim (pin request) in the form of a pin.
type entry struct {
	api.Pin
	claim *api.Claim // nil for a pin
}

func (e entry) key() string {
	if e.claim == nil {
		return ""
	}
	return e.claim.ID.Key
}

func (e entry) replaced() bool {
	return e.Metadata[api.MetaReplacedBy] != "" || e.claim != nil && e.claim.ReplacedBy.Defined()
}

// withStatus returns e and its status as a search result. A claim takes its holders from the status.
func (e entry) withStatus(info api.GlobalPinInfo) api.FoundPin {
	if e.claim != nil {
		e.Allocations = info.Allocations
	}
	return api.FoundPin{Pin: e.Pin, Status: info, Claim: e.key()}
}

func (e entry) serviceStatus(info api.GlobalPinInfo) api.ServiceStatus {
	return api.ServiceStatusOf(e.withStatus(info).Pin, info)
}

// searchSource provides the candidates of a search.
type searchSource interface {
	// on returns the entries for the given CID.
	on(context.Context, api.Cid) ([]entry, error)
	// matching yields the entries that a filter selects, in any order.
	matching(context.Context, api.PinFilter) iter.Seq2[entry, error]
	// newest is like matching, but newest first at a resolution of one second.
	newest(context.Context, api.PinFilter) iter.Seq2[entry, error]
	count(context.Context, api.PinFilter) (uint64, error)
	// unfinished yields at least the entries whose status is not pinned.
	unfinished(context.Context) iter.Seq2[entry, error]
	// statusesOf returns one status per entry, in order.
	statusesOf(context.Context, []entry) ([]api.GlobalPinInfo, error)
}

// pinSource lets a search read the pinset, which has one entry per CID.
type pinSource struct {
	pinset   SearchPinset
	statuses SearchStatuses
}

func (s pinSource) on(ctx context.Context, c api.Cid) ([]entry, error) {
	pin, err := s.pinset.Allocation(ctx, c)
	switch {
	case errors.Is(err, api.ErrNotFound), pin.IsShard():
		return nil, nil
	case err != nil:
		return nil, err
	}
	return []entry{{Pin: pin}}, nil
}

func (s pinSource) matching(ctx context.Context, filter api.PinFilter) iter.Seq2[entry, error] {
	return entriesOf(s.pinset.Allocations(ctx, filter), pinEntry)
}

func (s pinSource) newest(ctx context.Context, filter api.PinFilter) iter.Seq2[entry, error] {
	return entriesOf(s.pinset.Newest(ctx, filter), pinEntry)
}

func (s pinSource) count(ctx context.Context, filter api.PinFilter) (uint64, error) {
	return s.pinset.Count(ctx, filter)
}

func (s pinSource) unfinished(ctx context.Context) iter.Seq2[entry, error] {
	return unfinishedOnPeers(ctx, s.statuses, s)
}

func (s pinSource) statusesOf(ctx context.Context, pins []entry) ([]api.GlobalPinInfo, error) {
	if len(pins) == 0 {
		return nil, nil // an empty query would select all pins
	}
	query, reported := api.StatusQuery{OmitRemote: true}, map[api.Cid]api.GlobalPinInfo{}
	for _, pin := range pins {
		query.Cids = append(query.Cids, pin.Cid)
	}
	for info, err := range s.statuses.StatusAll(ctx, query) {
		if err != nil {
			return nil, err
		}
		reported[info.Cid] = info
	}
	out := make([]api.GlobalPinInfo, len(pins))
	for i, pin := range pins {
		var ok bool
		if out[i], ok = reported[pin.Cid]; !ok {
			out[i] = pin.GlobalInfo()
		}
	}
	return out, nil
}

func pinEntry(pin api.Pin) entry { return entry{Pin: pin} }

func entriesOf[T any](items iter.Seq2[T, error], convert func(T) entry) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for item, err := range items {
			if !yield(convert(item), err) {
				return
			}
		}
	}
}

// unfinishedCids yields each CID once that is unfinished or unproven on some peer. No status filter selects
// an unproven copy, because its holder reports it as pinned.
func unfinishedCids(ctx context.Context, statuses SearchStatuses) iter.Seq2[api.Cid, error] {
	return func(yield func(api.Cid, error) bool) {
		unproven := map[api.Cid]bool{}
		if own, ok := statuses.(*Statuses); ok {
			for _, doubt := range own.peers.Doubts() {
				unproven[doubt.Cid] = true
			}
		}
		for info, err := range statuses.StatusAll(ctx, api.StatusQuery{Filter: unpinnedStatuses}) {
			if delete(unproven, info.Cid); !yield(info.Cid, err) || err != nil {
				return
			}
		}
		for id := range unproven {
			if !yield(id, nil) {
				return
			}
		}
	}
}

// unfinishedOnPeers yields the entries of source whose CID is unfinished or unproven on some peer.
func unfinishedOnPeers(ctx context.Context, statuses SearchStatuses, source searchSource) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for id, err := range unfinishedCids(ctx, statuses) {
			var entries []entry // none if the CID is unpinned and a peer has yet to drop it
			if err == nil {
				entries, err = source.on(ctx, id)
			}
			if err != nil {
				yield(entry{}, err)
				return
			}
			for _, e := range entries {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}
