package asking

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// SearchClaims answers a Pinning Service API search in one namespace. Each claim (pin request) is a
// result of its own, so a CID can appear several times.
func (c *Statuses) SearchClaims(ctx context.Context, namespace string, wanted api.PinSearch) (api.FoundPins, error) {
	c.agreement.CatchUp(ctx)
	return searcher{claimSource{c, namespace}, &heldPins{}}.find(ctx, wanted)
}

// ClaimStatus returns one claim (a namespace's request to pin a CID) as a pin, with its status.
func (c *Statuses) ClaimStatus(ctx context.Context, claim api.Claim) (api.FoundPin, error) {
	c.agreement.CatchUp(ctx)
	e := claimEntry(claim)
	infos, err := claimSource{c, claim.Namespace}.statusesOf(ctx, []entry{e})
	if err != nil {
		return api.FoundPin{}, err
	}
	return e.withStatus(infos[0]), nil
}

// claimSource lets a search read the claims (pin requests) of one namespace.
type claimSource struct {
	statuses  *Statuses
	namespace string
}

func claimEntry(claim api.Claim) entry {
	pin := api.Pin{PinOptions: claim.Options, Cid: claim.ID.Cid, Type: api.TypeData, MaxDepth: claim.Options.Mode.MaxDepth(),
		Timestamp: claim.Created, Inherited: claim.Inherited}
	if claim.Namespace != api.DefaultNamespace {
		pin.Namespace = claim.Namespace
	}
	return entry{Pin: pin, claim: &claim}
}

func (s claimSource) on(_ context.Context, c api.Cid) ([]entry, error) {
	claims, err := s.statuses.state.ClaimsOf(s.namespace, c.Cid)
	out := make([]entry, len(claims))
	for i, claim := range claims {
		out[i] = claimEntry(claim)
	}
	return out, err
}

func (s claimSource) matching(ctx context.Context, filter api.PinFilter) iter.Seq2[entry, error] {
	return s.newest(ctx, filter)
}

func (s claimSource) newest(ctx context.Context, filter api.PinFilter) iter.Seq2[entry, error] {
	filter.Namespace = s.namespace
	return entriesOf(s.statuses.state.NewestClaims(ctx, filter), claimEntry)
}

func (s claimSource) count(ctx context.Context, filter api.PinFilter) (uint64, error) {
	filter.Namespace = s.namespace
	return s.statuses.state.CountClaims(ctx, filter)
}

// unfinished yields the claims that may not be fully pinned: first those not yet measured, then the
// others, found among the peers' unfinished pins or all the namespace's claims, whichever are fewer.
func (s claimSource) unfinished(ctx context.Context) iter.Seq2[entry, error] {
	return func(yield func(entry, error) bool) {
		for claim, err := range s.statuses.state.PendingClaims(s.namespace, api.ClaimID{}) {
			if !yield(claimEntry(claim), err) || err != nil {
				return
			}
		}
		var pending uint64
		for _, namespace := range s.statuses.state.Namespaces() {
			pending += namespace.Usage.Pending
		}
		rest := unfinishedOnPeers(ctx, s.statuses, s)
		if own, err := s.count(ctx, api.PinFilter{}); err == nil && own <= pending {
			rest = s.newest(ctx, api.PinFilter{})
		}
		for e, err := range rest {
			if (err != nil || !e.claim.Pending) && !yield(e, err) {
				return
			}
		}
	}
}

func (s claimSource) statusesOf(ctx context.Context, entries []entry) ([]api.GlobalPinInfo, error) {
	placed := map[api.Cid]api.Pin{}
	var pins []api.Pin
	for _, e := range entries {
		if _, seen := placed[e.Cid]; seen {
			continue
		}
		pin, exists, err := s.statuses.state.Get(e.Cid.Cid)
		if err != nil {
			return nil, err
		}
		pin.Metadata = nil // it can be large, and another namespace's
		if placed[e.Cid] = pin; exists {
			pins = append(pins, pin)
		}
	}
	reported := map[api.Cid]api.GlobalPinInfo{}
	for _, info := range s.statuses.StatusOf(ctx, pins, api.StatusQuery{OmitRemote: true}) {
		reported[info.Cid] = info
	}
	out := make([]api.GlobalPinInfo, len(entries))
	for i, e := range entries {
		pin := placed[e.Cid]
		e.Allocations = pin.Allocations
		out[i] = e.GlobalInfo()
		own := restrictionOf([]api.Claim{*e.claim}, pin.Mode)
		for member, short := range reported[e.Cid].PeerMap {
			if pin.Claimed {
				short = own.apply(short)
			}
			out[i].PeerMap[member] = short
		}
	}
	return out, nil
}
