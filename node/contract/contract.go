package contract

import (
	"context"
	"iter"
	"net/http"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Node is the complete interface of an IPFS node. Package conformance tests each implementation
// against it. Callers should declare only the methods that they use.
type Node interface {
	Runner
	Neighbour
	Pinner
	UserPinner
	Repository
	Lineage
	Tree
	BlockWriter
	Resolver
	Meter
	Handlers
	Mounter
}

// Runner controls the node's lifetime. All other methods are unavailable before Ready is closed and
// after Run has returned.
type Runner interface {
	Run(ctx context.Context) error
	Ready() <-chan struct{}
}

// Neighbour is the node's network identity and connections.
type Neighbour interface {
	ID() peer.ID
	Addresses() []multiaddr.Multiaddr
	// Peer replaces the set of the cluster's other nodes, which it keeps or gets connected to as needed.
	Peer(infos []peer.AddrInfo)
	Reaches(id peer.ID) bool
}

// Pinner fetches, pins and unpins content for the cluster.
type Pinner interface {
	// Fetch returns once all blocks of the pin are stored locally. Before it requests more than the
	// first block from other nodes, it calls more once, which may block. more may be nil.
	Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo,
		progress func(blocks, bytes uint64), more func(context.Context) error) error
	// Pin and Unpin either apply all changes durably or return an error.
	Pin(ctx context.Context, pins []api.Pin) error
	Unpin(ctx context.Context, cids []cid.Cid) error
	// Kept reports for each CID whether the cluster has pinned it.
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
}

// UserPinner manages the pins that the cluster did not make, such as the pre-existing pins of an
// adopted Kubo repository.
type UserPinner interface {
	UserPins(ctx context.Context) iter.Seq2[api.NodePin, error]
	// DropUserPins removes the user pins of cids. Cluster pins of the same CIDs stay.
	DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error)
}

// ClusterPinner lists the node's cluster pins, including those made by a peer that used the node
// earlier, and hands them over to the user. Only nodes with the capability LeavePins implement it.
type ClusterPinner interface {
	ClusterPins(ctx context.Context) iter.Seq2[cid.Cid, error]
	// LeaveToUser converts cluster pins into user pins. It ignores other CIDs.
	LeaveToUser(ctx context.Context, cids []cid.Cid) error
}

// Repository is the node's block storage, which can be lost, replaced or corrupted.
type Repository interface {
	// RepoID identifies the repository. The ID changes when the repository is emptied or replaced.
	RepoID(ctx context.Context) (string, error)
	// Check returns the first missing block of a pin, or cid.Undef. To resume a check, from gives the
	// number of leading blocks to skip where possible. pace receives the blocks and bytes read since
	// its last call, and may block.
	Check(ctx context.Context, pin api.Pin, from uint64,
		pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error)
	// Damaged returns the corrupt blocks, which count as missing. DamageFound signals when more are found.
	Damaged() []cid.Cid
	DamageFound() <-chan struct{}
	// GC removes the blocks that no pin, running fetch, add or MFS entry needs, and calls report for each.
	GC(ctx context.Context, report func(api.RepoGCKey)) error
}

// Lineage inspects the links between locally stored blocks.
type Lineage interface {
	// Has reports for each CID whether its block is stored, without reading it.
	Has(ctx context.Context, cids []cid.Cid) ([]bool, error)
	// Below calls visit for each link in the locally stored blocks of the given pins, until visit
	// returns false. A block that is linked more than once may be visited more than once.
	Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error
}

// Tree exposes the node's mutable file system (MFS), the one behind 'ipfs files'.
type Tree interface {
	// Files returns a root that links to all of MFS and is unique to this node, or cid.Undef if MFS is empty.
	Files(ctx context.Context) (cid.Cid, error)
	// FilesChanged signals after MFS has changed.
	FilesChanged() <-chan struct{}
}

// BlockWriter stores blocks that the caller has verified against their CIDs.
type BlockWriter interface {
	PutBlocks(ctx context.Context, batch []blocks.Block) error
	// Sync makes the written blocks durable.
	Sync(ctx context.Context) error
	// Lease protects the blocks that PutBlocks writes from GC until shortly after release.
	Lease(ctx context.Context) (release func(), err error)
	// HoldOff delays GC until shortly after release, for writers that bypass PutBlocks.
	HoldOff(ctx context.Context) (release func(), err error)
}

// Resolver resolves paths and reads blocks.
type Resolver interface {
	Resolve(ctx context.Context, path api.Path) (cid.Cid, error)
	// Block reads a block from this node, or else from a connected one.
	Block(ctx context.Context, c cid.Cid) ([]byte, error)
	// LocalBlock reads a block from this node only, or fails with api.CodeNotFound. The caller may
	// modify the returned bytes.
	LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error)
	// LentBlocks yields, in order, the wanted blocks that are stored locally, for transfer to another
	// peer. The receiver must verify them. An error ends the sequence. The caller may modify the
	// returned bytes.
	LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error]
}

// EachBlock implements LentBlocks with a function that reads one block, such as LocalBlock.
func EachBlock(ctx context.Context, wanted []api.Cid, read func(context.Context, cid.Cid) ([]byte, error)) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		for _, c := range wanted {
			data, err := read(ctx, c.Cid)
			if api.CodeOf(err) == api.CodeNotFound {
				continue
			}
			if !yield(api.Block{Cid: c, Data: data}, err) || err != nil {
				return
			}
		}
	}
}

// Meter reports the node's size, health and statistics.
type Meter interface {
	RepoStat(ctx context.Context) (api.RepoStat, error) // expensive: counts every block
	RepoSize(ctx context.Context) (uint64, error)       // cheap
	Free(ctx context.Context) (uint64, error)           // free space for blocks in bytes
	Conditions() []api.Condition                        // current alert conditions
	Stats() Stats
	// Announcing returns the progress of announcing CIDs to the public network, or nil if it is off or unknown.
	Announcing(ctx context.Context) *Announcing
}

// Handlers provides the node's HTTP handlers: the Kubo RPC commands that it serves, the web UI and
// the gateway.
type Handlers interface {
	RPC() http.Handler
	WebUI() http.Handler
	// Gateway calls elsewhere, which may be nil, once per request, and uses the result to read blocks
	// that the node does not have.
	Gateway(elsewhere func() Reading) http.Handler
}

// Mounter mounts the node's content in the local file system.
type Mounter interface {
	// Mount mounts ipfs, ipns and mfs in the directory dir, which must contain nothing else, until
	// Unmount or shutdown. If dir is "", it uses the configured one, or /. Earlier mounts are removed.
	Mount(ctx context.Context, dir string) (api.Mounts, error)
	Unmount(ctx context.Context) error
}

// Reading reads blocks from other cluster peers and yields them verified, in any order. An error
// ends the sequence: api.CodeNotFound means that no peer has one of the blocks, any other code that
// a peer might.
type Reading = func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error]

// Wanted supplies GC roots: it calls keep for each pin allocated to the peer, pinned yet or not,
// until keep returns false. After an error the roots are unknown, and GC must remove nothing.
type Wanted func(ctx context.Context, keep func(api.Pin) bool) error
