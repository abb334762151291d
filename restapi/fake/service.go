package fake

import (
	"context"
	"iter"
	"mime/multipart"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Service is a fake restapi.Service, Adder, Observer and Tenancy. Each method calls the corresponding On
// field, which a test must set.
type Service struct {
	Brought
	Copies
	Tenancy
	OnBandwidth

	OnID                 func() (api.ID, error)
	OnAlerts             func() []api.Alert
	OnReadiness          func() api.Readiness // if nil, the peer is ready
	OnPeers              func() iter.Seq2[api.ID, error]
	OnRemovePeer         func(api.RemoveRequest) error
	OnSetRole            func(api.RoleRequest) error
	OnTransferLeadership func(peer.ID) error
	OnDrain              func(api.DrainRequest) (api.Drain, error)
	OnRepoGC             func(local bool) iter.Seq2[api.RepoGCStep, error]
	OnPin                func(api.PinRequest) (api.PinResult, error)
	OnUnpin              func(api.UnpinRequest) (api.PinResult, error)
	OnBulk               func(iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult]
	OnConfirmUnpins      func(token string) (api.UnpinsConfirmed, error)
	OnPreviewUnpins      func(iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview]
	OnReadAt             func(api.ReadPoint) (uint64, error) // if nil, ReadAt returns index 1
	OnResolve            func(api.Path) (api.Cid, error)
	OnAllocation         func(api.Cid) (api.Pin, error)
	OnAllocations        func(api.PinFilter) iter.Seq2[api.Pin, error]
	OnCount              func(api.PinFilter) (uint64, error)
	OnChanges            func(ctx context.Context, since uint64, follow bool) iter.Seq2[api.PinChange, error]
	OnStatus             func(api.Cid, bool) (api.GlobalPinInfo, error)
	OnStatusAll          func(api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
	OnRecover            func(api.Cid, bool) (api.GlobalPinInfo, error)
	OnRecoverAll         func(bool) iter.Seq2[api.GlobalPinInfo, error]
	OnExplain            func(api.Cid) (api.Explanation, error)
	OnAdd                func(*multipart.Reader, api.AddParams, func(api.AddedOutput) error) error
	OnConnectGraph       func() (api.ConnectGraph, error)
	OnMetricNames        func() []string
	OnMetrics            func(name string) ([]api.Metric, error)
	Release              api.Version
}

// ID calls OnID.
func (f *Service) ID(context.Context) (api.ID, error) { return f.OnID() }

// Version returns Release.
func (f *Service) Version() api.Version { return f.Release }

// Alerts calls OnAlerts.
func (f *Service) Alerts() []api.Alert { return f.OnAlerts() }

// Readiness calls OnReadiness.
func (f *Service) Readiness(context.Context) api.Readiness {
	if f.OnReadiness == nil {
		return api.NotReady()
	}
	return f.OnReadiness()
}

// Peers calls OnPeers.
func (f *Service) Peers(context.Context) iter.Seq2[api.ID, error] { return f.OnPeers() }

// RemovePeer calls OnRemovePeer.
func (f *Service) RemovePeer(_ context.Context, r api.RemoveRequest) error {
	return f.OnRemovePeer(r)
}

// SetRole calls OnSetRole.
func (f *Service) SetRole(_ context.Context, r api.RoleRequest) error { return f.OnSetRole(r) }

// TransferLeadership calls OnTransferLeadership.
func (f *Service) TransferLeadership(_ context.Context, id peer.ID) error {
	return f.OnTransferLeadership(id)
}

// Drain calls OnDrain.
func (f *Service) Drain(_ context.Context, r api.DrainRequest) (api.Drain, error) {
	return f.OnDrain(r)
}

// Resolve calls OnResolve.
func (f *Service) Resolve(_ context.Context, p api.Path) (api.Cid, error) { return f.OnResolve(p) }

// RepoGC calls OnRepoGC.
func (f *Service) RepoGC(_ context.Context, local bool) iter.Seq2[api.RepoGCStep, error] {
	return f.OnRepoGC(local)
}

// Pin calls OnPin.
func (f *Service) Pin(_ context.Context, r api.PinRequest) (api.PinResult, error) {
	return f.OnPin(r)
}

// Unpin calls OnUnpin.
func (f *Service) Unpin(_ context.Context, r api.UnpinRequest) (api.PinResult, error) {
	return f.OnUnpin(r)
}

// Bulk calls OnBulk.
func (f *Service) Bulk(_ context.Context, lines iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult] {
	return f.OnBulk(lines)
}

// ConfirmUnpins calls OnConfirmUnpins.
func (f *Service) ConfirmUnpins(_ context.Context, token string) (api.UnpinsConfirmed, error) {
	return f.OnConfirmUnpins(token)
}

// PreviewUnpins calls OnPreviewUnpins.
func (f *Service) PreviewUnpins(_ context.Context, lines iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview] {
	return f.OnPreviewUnpins(lines)
}

// ReadAt calls OnReadAt.
func (f *Service) ReadAt(_ context.Context, at api.ReadPoint) (uint64, error) {
	if f.OnReadAt == nil {
		return 1, nil
	}
	return f.OnReadAt(at)
}

// Allocation calls OnAllocation.
func (f *Service) Allocation(_ context.Context, c api.Cid) (api.Pin, error) {
	return f.OnAllocation(c)
}

// Allocations calls OnAllocations.
func (f *Service) Allocations(_ context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return f.OnAllocations(filter)
}

// Count calls OnCount.
func (f *Service) Count(_ context.Context, filter api.PinFilter) (uint64, error) {
	return f.OnCount(filter)
}

// Changes calls OnChanges.
func (f *Service) Changes(ctx context.Context, since uint64, follow bool) iter.Seq2[api.PinChange, error] {
	return f.OnChanges(ctx, since, follow)
}

// Explain calls OnExplain.
func (f *Service) Explain(_ context.Context, c api.Cid) (api.Explanation, error) {
	return f.OnExplain(c)
}

// Status calls OnStatus.
func (f *Service) Status(_ context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error) {
	return f.OnStatus(c, local)
}

// StatusAll calls OnStatusAll.
func (f *Service) StatusAll(_ context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return f.OnStatusAll(q)
}

// Recover calls OnRecover.
func (f *Service) Recover(_ context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error) {
	return f.OnRecover(c, local)
}

// RecoverAll calls OnRecoverAll.
func (f *Service) RecoverAll(_ context.Context, local bool) iter.Seq2[api.GlobalPinInfo, error] {
	return f.OnRecoverAll(local)
}

// Add calls OnAdd.
func (f *Service) Add(_ context.Context, body *multipart.Reader, p api.AddParams, emit func(api.AddedOutput) error) error {
	return f.OnAdd(body, p, emit)
}

// ConnectGraph calls OnConnectGraph.
func (f *Service) ConnectGraph(context.Context) (api.ConnectGraph, error) { return f.OnConnectGraph() }

// MetricNames calls OnMetricNames.
func (f *Service) MetricNames() []string { return f.OnMetricNames() }

// Metrics calls OnMetrics.
func (f *Service) Metrics(_ context.Context, name string) ([]api.Metric, error) {
	return f.OnMetrics(name)
}

// OnBandwidth implements the Bandwidth method of restapi.Observer.
type OnBandwidth func() map[string]api.Bandwidth

// Bandwidth calls f.
func (f OnBandwidth) Bandwidth() map[string]api.Bandwidth { return f() }

// Yields returns a sequence of items, followed by err if it is not nil.
func Yields[T any](err error, items ...T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, item := range items {
			if !yield(item, nil) {
				return
			}
		}
		if err != nil {
			var zero T
			yield(zero, err)
		}
	}
}

// Brought is a fake restapi.NodePins.
type Brought struct {
	OnNodePins      func() iter.Seq2[api.NodePin, error]
	OnRemoveNodePin func(api.Cid) error
	OnHandOver      func() (api.Handover, error)
}

// NodePins calls OnNodePins.
func (f *Brought) NodePins(context.Context) iter.Seq2[api.NodePin, error] { return f.OnNodePins() }

// RemoveNodePin calls OnRemoveNodePin.
func (f *Brought) RemoveNodePin(_ context.Context, c api.Cid) error { return f.OnRemoveNodePin(c) }

// HandOver calls OnHandOver.
func (f *Brought) HandOver(context.Context) (api.Handover, error) { return f.OnHandOver() }

// Copies is a fake restapi.Copies.
type Copies struct {
	OnRepair    func() (api.Repair, error)
	OnMaintain  func(api.MaintenanceRequest) ([]api.Maintenance, error)
	OnRebalance func(api.RebalanceRequest) (api.Rebalance, error)
	OnScrub     func(api.ScrubRequest) ([]api.Scrub, error)
	OnUsage     func(api.PinFilter) (api.Usage, error)
	OnSizes     func(api.PinFilter) iter.Seq2[api.SizedPin, error]
	OnProve     func(api.Challenge) (api.Proof, error)
	OnPolicy    func(api.PolicyRequest) (api.PolicyChange, error)
}

// Repair calls OnRepair.
func (f *Copies) Repair(context.Context) (api.Repair, error) { return f.OnRepair() }

// Maintain calls OnMaintain.
func (f *Copies) Maintain(_ context.Context, r api.MaintenanceRequest) ([]api.Maintenance, error) {
	return f.OnMaintain(r)
}

// Rebalance calls OnRebalance.
func (f *Copies) Rebalance(_ context.Context, r api.RebalanceRequest) (api.Rebalance, error) {
	return f.OnRebalance(r)
}

// Scrub calls OnScrub.
func (f *Copies) Scrub(_ context.Context, r api.ScrubRequest) ([]api.Scrub, error) {
	return f.OnScrub(r)
}

// Usage calls OnUsage.
func (f *Copies) Usage(_ context.Context, filter api.PinFilter) (api.Usage, error) {
	return f.OnUsage(filter)
}

// Prove calls OnProve.
func (f *Copies) Prove(_ context.Context, in api.Challenge) (api.Proof, error) { return f.OnProve(in) }

// Policy calls OnPolicy.
func (f *Copies) Policy(_ context.Context, r api.PolicyRequest) (api.PolicyChange, error) {
	return f.OnPolicy(r)
}

// Sizes calls OnSizes.
func (f *Copies) Sizes(_ context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	return f.OnSizes(filter)
}
