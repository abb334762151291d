package rpc

import (
	"context"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
)

// Cluster handles the calls of the "Cluster" service. Every member answers those of Directory; only
// the leader accepts the others.
type Cluster interface {
	Pins
	Members
	Copies
	Directory
}

// Pins handles the calls to the leader that change or place pins, and ReadIndex.
type Pins interface {
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	Bulk(context.Context, []api.BulkLine) ([]api.BulkResult, error)
	Allocate(ctx context.Context, at peer.ID, options api.PinOptions) (api.Placement, error)
	Decline(context.Context, api.DeclineRequest) error
	ConfirmUnpins(ctx context.Context, token string) (api.UnpinsConfirmed, error)
	ReadIndex(context.Context) (uint64, error)
}

// Members handles the calls to the leader that add, change, drain or remove members.
type Members interface {
	RemovePeer(context.Context, api.RemoveRequest) error
	SetRole(context.Context, api.RoleRequest) error
	TransferLeadership(context.Context, peer.ID) error
	Drain(context.Context, api.DrainRequest) (api.Drain, error)
	CreateToken(context.Context, api.TokenRequest) error
	PutMember(context.Context, api.Member) error
	Join(context.Context, api.JoinRequest) (api.JoinReply, error) // forwarded by another member
}

// Copies handles the calls to the leader that inspect or control the movement of replicas between peers.
type Copies interface {
	Repair(context.Context) (api.Repair, error)
	Maintain(context.Context, api.MaintenanceRequest) ([]api.Maintenance, error)
	Rebalance(context.Context, api.RebalanceRequest) (api.Rebalance, error)
	Policy(context.Context, api.PolicyRequest) (api.PolicyChange, error)
}

// Tenancy is optionally implemented by a Cluster, to change namespaces and API tokens and to add
// audit records.
type Tenancy interface {
	Manage(context.Context, api.ManageRequest) (api.ManageResult, error)
}

// Directory handles the calls that any member answers: its own identity, and other peers'
// membership and addresses.
type Directory interface {
	LocalID(context.Context) (api.ID, error)
	IsMember(context.Context, peer.ID) (bool, error)
	// Whereabouts returns the addresses of a connected member, or none.
	Whereabouts(context.Context, peer.ID) (api.Member, error)
}

// Joiner is the only service open to non-members: Join requests admission to the cluster, and
// Standing reports whether a peer is a member.
type Joiner interface {
	Join(context.Context, api.JoinRequest) (api.JoinReply, error)
	Standing(context.Context, peer.ID) (api.Standing, error)
}

// Tracker handles the calls about the pins on this peer: their status, retries, integrity checks
// and storage proofs.
type Tracker interface {
	LocalStatus(context.Context, api.Cid) (api.PinInfo, error)
	LocalStatusAll(context.Context, api.StatusQuery) iter.Seq2[api.PinInfo, error]
	LocalRecover(context.Context, api.Cid) (api.PinInfo, error)
	LocalRecoverAll(context.Context) iter.Seq2[api.PinInfo, error]
	// LocalBelow streams the blocks that are pinned indirectly on this peer.
	LocalBelow(context.Context, api.BelowQuery) iter.Seq2[api.Below, error]
	LocalScrub(context.Context, api.ScrubRequest) (api.Scrub, error)
	LocalProve(context.Context, api.Challenge) (api.ChallengeAnswer, error)
}

// Monitor receives each member's periodic status report on the leader, and returns the leader's
// view of all peers.
type Monitor interface {
	Receive(ctx context.Context, from peer.ID, report api.PeerReport) (api.Digest, error)
}

// Node is the service for a peer's IPFS node.
type Node interface {
	LocalRepoStat(context.Context) (api.RepoStat, error)
	LocalRepoGC(context.Context) (api.RepoGC, error)
	// Connected returns the IPFS nodes that it is connected to.
	Connected(context.Context) ([]peer.ID, error)
	// CollectGarbage calls emit for each removed block, never concurrently.
	CollectGarbage(ctx context.Context, emit func(api.RepoGCKey)) error
	// Blocks yields the locally stored blocks in request order. Their buffers are reused once sent.
	Blocks(context.Context, []api.Cid) iter.Seq2[api.Block, error]
	// PutBlocks verifies blocks and writes them; Sync makes them durable.
	PutBlocks(context.Context, []api.Block) error
	Sync(context.Context) error
	// Lease blocks GC until shortly after release, so that the pin of added blocks can arrive.
	Lease(context.Context) (release func(), err error)
}

// Services are the handlers of one peer.
type Services struct {
	Cluster Cluster
	Joiner  Joiner
	Tracker Tracker
	Monitor Monitor
	Node    Node
	Events  Events
	Tracing Tracing // nil if tracing is off
	Follows Follows // may be nil
	Reads   Reads   // may be nil
	Relay   Relay   // may be nil
	// Operations is for the packages of this module. If it is nil, peers forward through Cluster and Follows.
	Operations *operation.Registry
	// Reuse is for the packages of this module. If it is nil, adds send this peer every block.
	Reuse reuse.Peer
	// Workers lists this peer's background workers. It may be nil.
	Workers func() api.PeerWorkers
	// Disks applies a request to this peer's disks and lists them. It may be nil.
	Disks func(context.Context, api.DiskRequest) ([]api.Disk, error)
	// Receiver returns the peer through which a CID was last pinned while this peer led, or "". It may be nil.
	Receiver func(api.Cid) peer.ID
	// FetchState returns the state of this peer's fetch of some content. It may be nil.
	FetchState func(context.Context, api.FetchQuery) (api.FetchState, error)
	// Locate returns the erasure-coded shards that this peer's index lists for some of the blocks. It may be nil.
	Locate func([]api.Cid) []api.Cid
	// Debug returns this peer's files for a debug bundle. It may be nil.
	Debug func(ctx context.Context, profile time.Duration) iter.Seq2[api.BundleFile, error]
}

// Reply carries a result or a coded error.
type Reply[T any] struct {
	Value T
	Err   *api.Error
}

func (r *Reply[T]) set(value T, err error) error {
	r.Value, r.Err = value, api.AsError(err)
	return nil
}

// Nothing is an empty request or reply.
type Nothing struct{}

type clusterService struct {
	handler Cluster
	joiner  Joiner
	tracing Tracing
}

func (s *clusterService) Pin(ctx context.Context, in api.PinRequest, out *Reply[api.PinResult]) error {
	return out.set(traced(ctx, s.tracing, "Cluster.Pin", in.TraceParent, in, s.handler.Pin))
}

func (s *clusterService) Unpin(ctx context.Context, in api.UnpinRequest, out *Reply[api.PinResult]) error {
	return out.set(traced(ctx, s.tracing, "Cluster.Unpin", in.TraceParent, in, s.handler.Unpin))
}

func (s *clusterService) Bulk(ctx context.Context, in []api.BulkLine, out *Reply[[]api.BulkResult]) error {
	return out.set(traced(ctx, s.tracing, "Cluster.Bulk", traceParentOf(in), in, s.handler.Bulk))
}

// allocateRequest is encoded like the PinOptions of earlier releases, with one more key. It is an alias
// because gorpc refuses unexported types.
type allocateRequest = struct {
	api.PinOptions
	Affinity []peer.ID `codec:",omitempty"`
}

func (s *clusterService) Allocate(ctx context.Context, in allocateRequest, out *Reply[api.Placement]) error {
	from, err := sender(ctx)
	if err != nil {
		return err
	}
	return out.set(s.handler.Allocate(affinity.With(ctx, in.Affinity), from, in.PinOptions))
}

func (s *clusterService) ConfirmUnpins(ctx context.Context, in string, out *Reply[api.UnpinsConfirmed]) error {
	return out.set(s.handler.ConfirmUnpins(ctx, in))
}

func (s *clusterService) Manage(ctx context.Context, in api.ManageRequest, out *Reply[api.ManageResult]) error {
	if handler, ok := s.handler.(Tenancy); ok {
		return out.set(handler.Manage(ctx, in))
	}
	return out.set(api.ManageResult{}, api.Errorf(api.CodeUnsupported, "the leader does not support namespaces"))
}

func (s *clusterService) Decline(ctx context.Context, in api.DeclineRequest, out *Reply[Nothing]) error {
	if err := checkSelfOnly(ctx, "Cluster.Decline", in.Peer); err != nil {
		return out.set(Nothing{}, err)
	}
	return out.set(Nothing{}, s.handler.Decline(ctx, in))
}

func (s *clusterService) ReadIndex(ctx context.Context, _ Nothing, out *Reply[uint64]) error {
	return out.set(s.handler.ReadIndex(ctx))
}

func (s *clusterService) SetRole(ctx context.Context, in api.RoleRequest, out *Reply[Nothing]) error {
	return out.set(Nothing{}, s.handler.SetRole(ctx, in))
}

func (s *clusterService) TransferLeadership(ctx context.Context, in peer.ID, out *Reply[Nothing]) error {
	return out.set(Nothing{}, s.handler.TransferLeadership(ctx, in))
}

func (s *clusterService) Drain(ctx context.Context, in api.DrainRequest, out *Reply[api.Drain]) error {
	return out.set(s.handler.Drain(ctx, in))
}

func (s *clusterService) Repair(ctx context.Context, _ Nothing, out *Reply[api.Repair]) error {
	return out.set(s.handler.Repair(ctx))
}

func (s *clusterService) Maintain(ctx context.Context, in api.MaintenanceRequest, out *Reply[[]api.Maintenance]) error {
	return out.set(s.handler.Maintain(ctx, in))
}

func (s *clusterService) Rebalance(ctx context.Context, in api.RebalanceRequest, out *Reply[api.Rebalance]) error {
	return out.set(s.handler.Rebalance(ctx, in))
}

func (s *clusterService) Policy(ctx context.Context, in api.PolicyRequest, out *Reply[api.PolicyChange]) error {
	return out.set(s.handler.Policy(ctx, in))
}

func (s *clusterService) RemovePeer(ctx context.Context, in api.RemoveRequest, out *Reply[Nothing]) error {
	return out.set(Nothing{}, s.handler.RemovePeer(ctx, in))
}

func (s *clusterService) CreateToken(ctx context.Context, in api.TokenRequest, out *Reply[Nothing]) error {
	return out.set(Nothing{}, s.handler.CreateToken(ctx, in))
}

func (s *clusterService) PutMember(ctx context.Context, in api.Member, out *Reply[Nothing]) error {
	if err := checkSelfOnly(ctx, "Cluster.PutMember", in.ID); err != nil {
		return out.set(Nothing{}, err)
	}
	return out.set(Nothing{}, s.handler.PutMember(ctx, in))
}

func (s *clusterService) LocalID(ctx context.Context, _ Nothing, out *Reply[api.ID]) error {
	return out.set(s.handler.LocalID(ctx))
}

func (s *clusterService) IsMember(ctx context.Context, in peer.ID, out *Reply[bool]) error {
	return out.set(s.handler.IsMember(ctx, in))
}

func (s *clusterService) Whereabouts(ctx context.Context, in peer.ID, out *Reply[api.Member]) error {
	return out.set(s.handler.Whereabouts(ctx, in))
}

func (s *clusterService) Join(ctx context.Context, in api.JoinRequest, out *Reply[api.JoinReply]) error {
	return out.set(s.handler.Join(ctx, in))
}

type joinerService struct{ joiner Joiner }

func (s *joinerService) Join(ctx context.Context, in api.JoinRequest, out *Reply[api.JoinReply]) error {
	if err := checkSelfOnly(ctx, "Joiner.Join", in.Member.ID); err != nil {
		return out.set(api.JoinReply{}, err)
	}
	return out.set(s.joiner.Join(ctx, in))
}

// Standing reports whether the caller is a member. A caller cannot ask about another peer.
func (s *joinerService) Standing(ctx context.Context, _ Nothing, out *Reply[api.Standing]) error {
	id, err := sender(ctx)
	if err != nil {
		return out.set(api.Standing{}, err)
	}
	return out.set(s.joiner.Standing(ctx, id))
}

type trackerService struct{ handler Tracker }

func (s *trackerService) Status(ctx context.Context, in api.Cid, out *Reply[api.PinInfo]) error {
	return out.set(s.handler.LocalStatus(ctx, in))
}

func (s *trackerService) StatusEach(ctx context.Context, in <-chan api.StatusQuery, out chan<- Frame[api.PinInfo]) error {
	return sendFrames(ctx, in, out, s.handler.LocalStatusAll)
}

func (s *trackerService) Recover(ctx context.Context, in api.Cid, out *Reply[api.PinInfo]) error {
	return out.set(s.handler.LocalRecover(ctx, in))
}

func (s *trackerService) RecoverEach(ctx context.Context, in <-chan Nothing, out chan<- Frame[api.PinInfo]) error {
	return sendFrames(ctx, in, out, s.recoverAll)
}

func (s *trackerService) recoverAll(ctx context.Context, _ Nothing) iter.Seq2[api.PinInfo, error] {
	return s.handler.LocalRecoverAll(ctx)
}

func (s *trackerService) Below(ctx context.Context, in <-chan api.BelowQuery, out chan<- Frame[api.Below]) error {
	return sendFrames(ctx, in, out, s.handler.LocalBelow)
}

type monitorService struct{ handler Monitor }

func (s *monitorService) Report(ctx context.Context, in api.PeerReport, out *Reply[api.Digest]) error {
	if err := checkSelfOnly(ctx, "Monitor.Report", in.Peer); err != nil {
		return out.set(api.Digest{}, err)
	}
	return out.set(s.handler.Receive(ctx, in.Peer, in))
}

type nodeService struct {
	handler Node
	scopes  streamScopes
}

func (s *nodeService) RepoStat(ctx context.Context, _ Nothing, out *Reply[api.RepoStat]) error {
	return out.set(s.handler.LocalRepoStat(ctx))
}

func (s *nodeService) Connected(ctx context.Context, _ Nothing, out *Reply[[]peer.ID]) error {
	return out.set(s.handler.Connected(ctx))
}

func (s *nodeService) GetBlocks(ctx context.Context, in <-chan []api.Cid, out chan<- Frame[api.Block]) error {
	return sendWeightedFrames(ctx, weighBlock, getFrameBytes, in, out, s.handler.Blocks)
}

func (s *nodeService) CollectGarbage(ctx context.Context, in <-chan Nothing, out chan<- Frame[api.RepoGCKey]) error {
	return sendFrames(ctx, in, out, func(ctx context.Context, _ Nothing) iter.Seq2[api.RepoGCKey, error] {
		return func(yield func(api.RepoGCKey, error) bool) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			err := s.handler.CollectGarbage(ctx, func(key api.RepoGCKey) {
				if ctx.Err() == nil && !yield(key, nil) {
					cancel()
				}
			})
			if err != nil && ctx.Err() == nil {
				yield(api.RepoGCKey{}, err)
			}
		}
	})
}

func (s *trackerService) Scrub(ctx context.Context, in api.ScrubRequest, out *Reply[api.Scrub]) error {
	return out.set(s.handler.LocalScrub(ctx, in))
}

func (s *trackerService) Prove(ctx context.Context, in api.Challenge, out *Reply[api.ChallengeAnswer]) error {
	return out.set(s.handler.LocalProve(ctx, in))
}

// DrainWarner is optionally implemented by a Node, to list the IPFS node's own pins and IPNS keys,
// which do not move when the peer is drained.
type DrainWarner interface {
	DrainWarnings(context.Context) []string
}

func (s *nodeService) DrainWarnings(ctx context.Context, _ Nothing, out *Reply[[]string]) error {
	if node, ok := s.handler.(DrainWarner); ok {
		out.Value = node.DrainWarnings(ctx)
	}
	return nil
}
