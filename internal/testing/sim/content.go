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
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// blockBytes is the size of every piece of content.
const blockBytes = 1000

// block returns the content of a number: one raw block.
func block(number int) blocks.Block {
	text := fmt.Sprintf("content %d ", number)
	data := []byte(text + strings.Repeat(".", blockBytes-len(text)))
	sum := sha256.Sum256(data)
	digest, err := multihash.Encode(sum[:], multihash.SHA2_256)
	if err != nil {
		panic(err) // cannot happen: the length fits the code
	}
	b, err := blocks.NewBlockWithCid(data, cid.NewCidV1(cid.Raw, digest))
	if err != nil {
		panic(err) // cannot happen: the CID is that of the data
	}
	return b
}

// Cid returns the CID of a piece of content.
func Cid(number int) api.Cid { return api.NewCid(block(number).Cid()) }

// originContent is how many pieces the origin has from the beginning.
const originContent = 200

// origin is an IPFS node outside of the cluster. All pins name it, and it has what
// they are about.
type origin struct {
	*fake.Node
	cancel context.CancelFunc
	done   chan struct{}
}

func startOrigin(nodes *fake.World, id peer.ID) (*origin, error) {
	node, err := fake.New(fake.Config{World: nodes, Disk: fake.NewDisk(id)})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	o := &origin{Node: node, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(o.done)
		_ = node.Run(ctx) // its disk is its own
	}()
	<-node.Ready()
	return o, nil
}

func (o *origin) stop() {
	o.cancel()
	<-o.done
}

// publish gives it a piece of content.
func (o *origin) publish(number int) error {
	return o.PutBlocks(context.Background(), []blocks.Block{block(number)})
}

// addresses name it in a pin.
func (o *origin) addresses() []multiaddr.Multiaddr {
	addrs, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: o.ID(), Addrs: []multiaddr.Multiaddr{multiaddr.StringCast("/memory/1")}})
	if err != nil {
		panic(err) // cannot happen: the ID is valid
	}
	return addrs
}
