package nodeseam

import (
	"context"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/keystore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Seams replace the node's file system, libp2p host and bitswap. All fields but BeforeWrite are required.
type Seams struct {
	FS      vfs.FS // for the repository and the disks; it must report its free space
	Key     crypto.PrivKey
	Keys    keystore.Keystore
	Host    host.Host
	Bitswap Bitswap
	// Remind makes bitswap's server look again for blocks that other nodes want. Only their CIDs and sizes
	// are real, so the node's own requests must not get them.
	Remind func(context.Context, ...blocks.Block) error
	Limits Limits
	// BeforeWrite is called before blocks or pins are written or synced. Unlike FS it is called under no
	// mutex, so it can block without stopping a simulated clock.
	BeforeWrite func()
	// Opened is called while the node opens. The methods of Node fail until it is ready.
	Opened func(Node)
}

// Limits are sizes that a test lowers to reach rare paths with little data. Zero selects the real one.
type Limits struct {
	PackBytes       int64 // size at which a pack is finished
	LargeBlockBytes int   // size from which a block goes to a pack
	GCBatch         int   // blocks that GC removes while it holds its lock
	GCMarks         int   // marks that GC holds in memory before it writes them and a checkpoint
	LostBlocks      int   // corrupt blocks that are listed; half as many lost ones are recorded
}

// Bitswap is what the node needs of bitswap.
type Bitswap interface {
	exchange.SessionExchange
	GetWantlist() []cid.Cid
}

// Node is an open node as other nodes and a test's checks see it.
type Node interface {
	// Admits reports whether the node accepts a connection with another.
	Admits(peer.ID) bool
	// Serve returns the block that the node's bitswap would send to another node.
	Serve(ctx context.Context, to peer.ID, c cid.Cid) (blocks.Block, error)
	// Blocks lists the stored blocks under raw CIDs, except those that every repository has. It reads no block.
	Blocks(context.Context) ([]cid.Cid, error)
	// Pins lists the cluster's pins.
	Pins(context.Context) ([]cid.Cid, error)
	// Intact reports whether a block is stored and matches its CID. It does not record corruption.
	Intact(context.Context, cid.Cid) bool
}
