package tenancy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Explain reports which peers hold one of the caller's pins and, where the caller may know it, why
// they were chosen.
func (s *Service) Explain(ctx context.Context, c api.Cid) (api.Explanation, error) {
	namespace, err := s.inspectScope(ctx, c)
	if err != nil {
		return api.Explanation{}, err
	}
	view, err := s.cluster.AllocationIn(ctx, namespace, c)
	if errors.Is(err, api.ErrNotFound) {
		err = s.explainAbsence(ctx, c, api.Errorf(api.CodeNotFound, "%s is not part of the pinset; pin it with 'cluster-ctl pin add'", c))
	}
	if err != nil {
		return api.Explanation{}, err
	}
	full, err := s.cluster.Explain(ctx, c)
	own := caller.Of(ctx).In()
	if own == api.AllNamespaces {
		own = view.Namespace
	}
	if err == nil {
		full.OtherNamespaces, err = s.otherNamespaces(ctx, own, c)
	}
	if err != nil || namespace == api.AllNamespaces || !full.Pin.Claimed && !view.Claimed {
		return full, err
	}
	if isAdmin(ctx) {
		full.Pin = view
		return full, nil
	}
	out, err := s.explainView(namespace, view, full)
	if err != nil || view.Sharding == nil {
		return out, err
	}
	info, err := s.cluster.StatusIn(ctx, namespace, c, false)
	if copies.In(info).Joining() {
		out.Summary = "the whole copy is " + out.Summary
	}
	if info.Sharding != nil {
		out.Summary = copies.DescribeShards(*info.Sharding) + "; " + out.Summary
	}
	return out, err
}

// explainView reduces the explanation of a pin that namespaces may share to its peers and their
// progress. The reasons for the placement would reveal the options of other namespaces.
func (s *Service) explainView(namespace string, view api.Pin, full api.Explanation) (api.Explanation, error) {
	holders := slices.DeleteFunc(full.Peers, func(p api.PeerReason) bool { return !p.Allocated })
	info := view.GlobalInfo()
	for _, p := range holders {
		info.PeerMap[p.Peer.String()] = p.Status
	}
	info, _, err := s.cluster.StatusAsSeenIn(namespace, info)
	out, reports := api.Explanation{Pin: view, Peers: []api.PeerReason{}}, copies.In(info)
	for _, p := range holders {
		status := reports.Holder(p.Peer).PinInfoShort
		out.Peers = append(out.Peers, api.PeerReason{Peer: p.Peer, PeerName: p.PeerName, Allocated: true, Chosen: true,
			Why: "the pin is allocated to it", Does: describe(status), Status: status})
	}
	out.Summary = fmt.Sprintf("complete on %d of %d holders", reports.Complete, len(holders))
	return out, err
}

func describe(status api.PinInfoShort) string {
	text := "reports " + status.Trusted().String()
	if status.Error != "" {
		text += ": " + status.Error
	}
	return text
}
