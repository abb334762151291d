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

// Node is all of it. The embedded Kubo and the fake are held to it by the same
// suite, conformance; who uses a node declares the part that it calls.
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

// Runner has the node's life. Before Ready and after Run has ended everything else
// is unavailable.
type Runner interface {
	Run(ctx context.Context) error
	Ready() <-chan struct{}
}

// Neighbour is one node among others.
type Neighbour interface {
	ID() peer.ID
	Addresses() []multiaddr.Multiaddr
	// Peer replaces the nodes to stay connected with.
	Peer(infos []peer.AddrInfo)
	Reaches(id peer.ID) bool
}

// Pinner keeps what is pinned.
type Pinner interface {
	// Fetch returns when all that the pin keeps is in the local store. Before it asks others
	// for more than the first block it calls more, once, which may let it wait; nil: it need not.
	Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error
	// Pin and Unpin are durable when they return, for all or with an error.
	Pin(ctx context.Context, pins []api.Pin) error
	Unpin(ctx context.Context, cids []cid.Cid) error
	// Kept says which of these are pinned, in their order.
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
}

// UserPinner has the pins that the cluster did not make: those of a repository that
// was taken over from Kubo.
type UserPinner interface {
	UserPins(ctx context.Context) iter.Seq2[api.NodePin, error]
	// DropUserPins leaves to the cluster what it keeps of these, and nothing of the others.
	DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error)
}

// ClusterPinner tells what was pinned for the cluster, be it by another peer. Only a node
// that can leave pins is one.
type ClusterPinner interface {
	ClusterPins(ctx context.Context) iter.Seq2[cid.Cid, error]
	// LeaveToUser makes such pins the user's. What is none stays as it is, without error.
	LeaveToUser(ctx context.Context, cids []cid.Cid) error
}

// Repository is where blocks lie, which can be lost, exchanged or damaged.
type Repository interface {
	// RepoID names it: an emptied or another one has another name.
	RepoID(ctx context.Context) (string, error)
	// Check returns the first block of a pin that is not there, or the undefined CID.
	// It does not read the first from blocks, if it can do without.
	Check(ctx context.Context, pin api.Pin, from uint64, pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error)
	// Damaged blocks count as missing. DamageFound receives when there are more.
	Damaged() []cid.Cid
	DamageFound() <-chan struct{}
	// GC removes what nothing keeps, and tells of each block.
	GC(ctx context.Context, report func(api.RepoGCKey)) error
}

// Lineage tells what leads to what, of what is in the local store.
type Lineage interface {
	// Has says which of some blocks are there, without reading them.
	Has(ctx context.Context, cids []cid.Cid) ([]bool, error)
	// Below calls visit with what some pins keep below their roots, until that returns false.
	// What is linked more than once may come more than once.
	Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error
}

// Tree is what users have put into the node's tree of files (MFS).
type Tree interface {
	// Files is a root that leads to all of it, and that no other node has;
	// undefined: there is nothing.
	Files(ctx context.Context) (cid.Cid, error)
	// FilesChanged receives after it was changed.
	FilesChanged() <-chan struct{}
}

// BlockWriter takes blocks that were compared with their CIDs.
type BlockWriter interface {
	PutBlocks(ctx context.Context, batch []blocks.Block) error
	// Sync makes them survive a crash.
	Sync(ctx context.Context) error
	// Lease has GC leave alone what PutBlocks writes until a moment after release.
	Lease(ctx context.Context) (release func(), err error)
	// HoldOff holds off GC until a moment after release, for who writes past PutBlocks.
	HoldOff(ctx context.Context) (release func(), err error)
}

// Resolver finds what paths and CIDs stand for.
type Resolver interface {
	Resolve(ctx context.Context, path api.Path) (cid.Cid, error)
	// Block reads one block: of this node, or else of a connected one.
	Block(ctx context.Context, c cid.Cid) ([]byte, error)
	// LocalBlock reads one of this node alone; not_found: it is not here. The bytes are the
	// caller's, to write over.
	LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error)
	// LentBlocks yields those of some blocks that are here, in their order, for who compares
	// them with their CIDs. An error is the last. The bytes are as those of LocalBlock.
	LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error]
}

// EachBlock is LentBlocks of a node that reads one block at a time, as LocalBlock does.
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

// Meter tells how the node is.
type Meter interface {
	RepoStat(ctx context.Context) (api.RepoStat, error) // counts every block
	RepoSize(ctx context.Context) (uint64, error)       // cheap
	Free(ctx context.Context) (uint64, error)           // bytes of blocks that can still be written
	Conditions() []api.Condition                        // what is wrong now
	Stats() Stats
	// Announcing is nil where nothing is announced, or not known.
	Announcing(ctx context.Context) *Announcing
}

// Handlers serve HTTP: Kubo's RPC commands that are the node's, the web UI that uses
// them, and the gateway.
type Handlers interface {
	RPC() http.Handler
	WebUI() http.Handler
	// Gateway calls elsewhere, which may be nil, for each request, and reads through
	// it what the node does not have.
	Gateway(elsewhere func() Reading) http.Handler
}

// Mounter shows the node's content in the file system of its machine.
type Mounter interface {
	// Mount makes the folders ipfs, ipns and mfs in a folder, where nothing else may be,
	// until Unmount or the node's end; "" is that of its config, or /. What was mounted before is not any more.
	Mount(ctx context.Context, folder string) (api.Mounts, error)
	Unmount(ctx context.Context) error
}

// Reading yields blocks in any order, which were compared with their CIDs. An error
// ends it: with code not_found nobody has a block, with another one that is not known.
type Reading = func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error]

// Wanted calls keep with everything that a peer is asked to keep, pinned yet or not, until that
// returns false. An error says that this is not known; nothing may be collected then.
type Wanted func(ctx context.Context, keep func(api.Pin) bool) error
