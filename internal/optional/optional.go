package optional

import (
	"context"
	"iter"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Drainer is an adder.Destination whose Put returns before the blocks are written.
type Drainer interface {
	// Drain returns once the peer holds its lease and has written every batch.
	Drain() error
}

// Finisher is an adder.Destination that saves a message and its reply if it knows which batch is the last.
type Finisher interface {
	// PutLast is Put followed by Flush. Another Flush does nothing.
	PutLast(batch []api.Block) error
}

// Verifier is a consensus.Machine that checks a checkpoint and returns its applied index. If
// full is set, it verifies every checksum.
type Verifier interface {
	Verify(dir string, full bool) (applied uint64, err error)
}

// RemovalObserver is a membership.Raft that needs a last exchange with a peer while that is still a member.
type RemovalObserver interface {
	BeforeRemoval(ctx context.Context, id peer.ID)
}

// IndexedMonitor is a peers.Monitor that can be read without allocating a copy of all peers.
type IndexedMonitor interface {
	Lookup(peer.ID) (api.PeerView, bool)
	WithView(use func([]api.PeerView))
}

// ShardReader is a proving.Tracker that knows the blocks in shards.
type ShardReader interface {
	// ShardsWith returns some shards of a layout that have a block, if this peer has indexed it.
	ShardsWith(layout string, c cid.Cid) []api.Cid
	// FromMembers reads a block from other members, or decodes it. It does not store it.
	FromMembers(ctx context.Context, c cid.Cid) ([]byte, error)
}

// Lender is a proving.Remote that reads blocks. Without it, those of a coded shard are read like those of any pin.
type Lender interface {
	Blocks(ctx context.Context, to peer.ID, in []api.Cid) iter.Seq2[api.Block, error]
}

// ClaimReader is a Service of restapi or ipfsproxy that can tell the claims behind a pin apart.
type ClaimReader interface {
	ClaimsOn(context.Context, api.Cid) ([]api.Claim, error)
}

// Discarder is a pinsvc.Replacements that can finish a replacement early.
type Discarder interface {
	// Discard unpins the pins that next replaces.
	Discard(ctx context.Context, next api.Cid) error
}

// TrafficTenancy is a restapi.Tenancy that also reports the traffic that no customer pays for.
type TrafficTenancy interface {
	UnbilledTraffic(ctx context.Context, since time.Time) ([]api.UsageReport, error)
}

// UploadSurveyor is a restapi.UploadLister that knows which peers did not respond.
type UploadSurveyor interface {
	SurveyUploads(ctx context.Context, namespace string) (uploads []api.Upload, silent []peer.ID, err error)
}

// NameAdopter is an rpc.Node that hands the keys of its IPNS names to the cluster.
type NameAdopter interface {
	AdoptName(context.Context, api.NameAdoption) (api.OwnedName, error)
}

// StripeIndex is a node.RelaySource that also knows the stripes which other peers have indexed.
type StripeIndex interface {
	InStripes(ctx context.Context, wanted []cid.Cid) bool
}
