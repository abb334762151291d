package sim

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/simnode"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// blockBytes is the size of a block of test content.
const blockBytes = 1000

// contentBytes returns the size of the numbered content. Those with negative numbers are larger, each
// by another amount, so that a size charged to the wrong claim shows.
func contentBytes(number int) uint64 { return uint64(blockBytes + min(number, 0)*min(number, 0)*7) }

// block returns the numbered content, which is one raw block.
func block(number int) blocks.Block {
	text := fmt.Sprintf("content %d ", number)
	data := []byte(text + strings.Repeat(".", int(contentBytes(number))-len(text)))
	sum := sha256.Sum256(data)
	digest, err := multihash.Encode(sum[:], multihash.SHA2_256)
	if err != nil {
		panic(err) // unreachable: the length matches the hash function
	}
	b, err := blocks.NewBlockWithCid(data, cid.NewCidV1(cid.Raw, digest))
	if err != nil {
		panic(err) // unreachable: the CID matches the data
	}
	return b
}

// Cid returns the CID of the numbered content.
func Cid(number int) api.Cid { return api.NewCid(block(number).Cid()) }

// originContent is the number of blocks that the origin starts with.
const originContent = 200

var originAddress = multiaddr.StringCast("/memory/1")

// origin is an IPFS node outside the cluster that serves all content. Every pin lists it as an origin.
type origin struct {
	*fake.Node
	disk   *fake.Disk
	host   *simnode.Host // through which embedded nodes reach it
	cancel context.CancelFunc
	done   chan struct{}
}

func startOrigin(nodes *fake.World, swarm *simnode.Swarm, id peer.ID) (*origin, error) {
	disk := fake.NewDisk(id)
	node, err := fake.New(fake.Config{World: nodes, Disk: disk})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	o := &origin{Node: node, disk: disk, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(o.done)
		_ = node.Run(ctx) // cannot fail: no other node uses its disk
	}()
	<-node.Ready()
	o.host = swarm.Enter(id, originAddress)
	o.host.Open(o)
	return o, nil
}

func (o *origin) stop() {
	o.cancel()
	<-o.done
}

// Admits accepts every node.
func (o *origin) Admits(peer.ID) bool { return true }

// Serve returns a block to an embedded node.
func (o *origin) Serve(ctx context.Context, _ peer.ID, c cid.Cid) (blocks.Block, error) {
	data, err := o.LocalBlock(ctx, c)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

// PutBlocks stores blocks and offers them to the nodes that want them.
func (o *origin) PutBlocks(ctx context.Context, batch []blocks.Block) error {
	if err := o.Node.PutBlocks(ctx, batch); err != nil {
		return err
	}
	return o.host.Bitswap().NotifyNewBlocks(ctx, batch...)
}

// publish adds the numbered content to the origin.
func (o *origin) publish(number int) error {
	return o.PutBlocks(context.Background(), []blocks.Block{block(number)})
}

// addresses returns the origin's addresses for use in a pin.
func (o *origin) addresses() []multiaddr.Multiaddr {
	addrs, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: o.ID(), Addrs: []multiaddr.Multiaddr{originAddress}})
	if err != nil {
		panic(err) // unreachable: the ID is valid
	}
	return addrs
}
