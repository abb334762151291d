package restapi

import (
	"context"
	"iter"
	"mime/multipart"

	"github.com/holdfast-ipfs/holdfast/api"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Service is the cluster as the API uses it. An error with an API code reaches the client with that
// code; any other is reported as internal.
type Service interface {
	Pinset
	Listing
	Statuses
	Peer
	Members
	NodePins
	Copies
}

// Pinset reads and writes the pinset.
type Pinset interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	// Bulk executes lines and yields one result for each, in order.
	Bulk(context.Context, iter.Seq[api.BulkLine]) iter.Seq[api.BulkResult]
	// ConfirmUnpins allows the unpins that were refused as a possible mass unpin; token is from that error.
	ConfirmUnpins(ctx context.Context, token string) (api.UnpinsConfirmed, error)
	// PreviewUnpins yields what each line would unpin, without changing anything.
	PreviewUnpins(context.Context, iter.Seq[api.BulkLine]) iter.Seq[api.UnpinPreview]
	// Resolve resolves a path to a CID.
	Resolve(ctx context.Context, path api.Path) (api.Cid, error)
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
}

// Listing counts pins and provides the change feed.
type Listing interface {
	// Count returns the number of pins that a filter selects, ignoring After and Limit.
	Count(context.Context, api.PinFilter) (uint64, error)
	// Changes yields the changes after a log index. With follow, it continues until ctx is cancelled.
	Changes(ctx context.Context, since uint64, follow bool) iter.Seq2[api.PinChange, error]
}

// Statuses reports pin statuses and retries failed pins. The API stops iterating at the first error.
type Statuses interface {
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	StatusAll(context.Context, api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
	Recover(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	RecoverAll(ctx context.Context, local bool) iter.Seq2[api.GlobalPinInfo, error]
	// Explain describes a pin's placement and each peer's activity.
	Explain(context.Context, api.Cid) (api.Explanation, error)
}

// Peer describes the local peer.
type Peer interface {
	Health
	// ReadAt waits until local reads have the requested consistency, and returns a log index they include.
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	ID(context.Context) (api.ID, error)
	Version() api.Version
	// Alerts returns the active alerts, newest first.
	Alerts() []api.Alert
}

// Members manages the cluster's peers and runs cluster-wide GC.
type Members interface {
	Peers(context.Context) iter.Seq2[api.ID, error]
	RemovePeer(context.Context, api.RemoveRequest) error
	SetRole(context.Context, api.RoleRequest) error
	TransferLeadership(context.Context, peer.ID) error
	// Drain optionally begins or cancels moving all pins off a peer, and returns the progress.
	Drain(context.Context, api.DrainRequest) (api.Drain, error)
	// RepoGC runs GC on one peer at a time and yields progress. The run stops when ctx is cancelled or
	// the caller stops iterating.
	RepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error]
}

// NodePins manages pre-existing pins: those in the local IPFS node that the cluster did not create.
type NodePins interface {
	NodePins(context.Context) iter.Seq2[api.NodePin, error]
	RemoveNodePin(context.Context, api.Cid) error
	// HandOver removes from the IPFS node those of its own pins whose content the cluster now keeps.
	HandOver(context.Context) (api.Handover, error)
}

// Copies covers the operations on replicas: repair, maintenance, rebalance, scrub, usage, storage
// proofs and policy. Every peer gives the same results.
type Copies interface {
	Repair(context.Context) (api.Repair, error)
	// Maintain optionally begins or ends a maintenance window (a pause of repair), and lists the windows.
	Maintain(context.Context, api.MaintenanceRequest) ([]api.Maintenance, error)
	// Rebalance optionally plans, begins or cancels a rebalance, and returns its progress.
	Rebalance(context.Context, api.RebalanceRequest) (api.Rebalance, error)
	// Scrub optionally starts or pauses the verification of stored blocks, and returns its progress.
	Scrub(context.Context, api.ScrubRequest) ([]api.Scrub, error)
	// Usage returns the total size of the pins that a filter selects, ignoring After and Limit.
	Usage(context.Context, api.PinFilter) (api.Usage, error)
	// Sizes yields the pins that a filter selects, with their sizes.
	Sizes(context.Context, api.PinFilter) iter.Seq2[api.SizedPin, error]
	// Prove collects storage proofs from the holders of a pin.
	Prove(context.Context, api.Challenge) (api.Proof, error)
	// Policy optionally previews, begins or cancels applying the default replication settings to
	// existing pins, and returns the progress.
	Policy(context.Context, api.PolicyRequest) (api.PolicyChange, error)
}

// Observer provides the connection graph, peer metrics and bandwidth statistics.
type Observer interface {
	ConnectGraph(context.Context) (api.ConnectGraph, error)
	MetricNames() []string
	// Metrics returns each peer's latest value of a metric, or none for an unknown name.
	Metrics(ctx context.Context, name string) ([]api.Metric, error)
	// Bandwidth returns the local peer's traffic by protocol.
	Bandwidth() map[string]api.Bandwidth
}

// Auditor writes the audit log.
type Auditor interface {
	// RecordAudit records that the caller of ctx performed action.
	RecordAudit(ctx context.Context, action, detail string) error
}

// Adder turns an upload into a pinned DAG. It calls emit as files are completed, never
// concurrently. An error from emit aborts the add.
type Adder interface {
	Add(ctx context.Context, body *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error
}
