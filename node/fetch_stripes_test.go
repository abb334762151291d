package node

import (
	"context"
	"iter"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// No IPFS node sends the blocks, as if they had to be decoded from another pin's stripes (INV-LINKED).
func TestFetchOfBlocksInStripes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx, member := testContext(t), start(t, testConfig(t))
	root := add(t, member, random(t, 64<<10), "chunker=size-1024")
	for name, configure := range map[string]func(*Config){
		"after a stall": func(c *Config) { c.StallTimeout, c.StallLimit = safeStallTimeout, 2 },
		"in another peer's index": func(c *Config) {
			c.StallTimeout, c.StallLimit, c.Relay = safeStallTimeout, 2, remoteIndex{coded: true}
		},
		"in the local index": func(c *Config) { c.StallLimit, c.Relay = 1, indexOfAll{} },
	} {
		config := testConfig(t)
		config.Elsewhere = readingFrom(member)
		configure(&config)
		if err := start(t, config).Fetch(ctx, dataPin(root), nil, nil, nil); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// indexOfAll claims to relay every block.
type indexOfAll struct{ RelaySource }

func (indexOfAll) Size(cid.Cid) (int, bool) { return 1, true }

// A read of the members asks each of them for one pin's blocks, which many stalled pins must not do.
func TestStalledFetchReadsNoMembersWithoutStripes(t *testing.T) {
	config := testConfig(t)
	config.StallTimeout, config.StallLimit, config.Relay = 100*time.Millisecond, 3, remoteIndex{}
	config.Elsewhere = func() contract.Reading {
		return func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] {
			t.Error("the members were read")
			return func(yield func(blocks.Block, error) bool) { yield(nil, api.ErrNotFound) }
		}
	}
	absent := blocks.NewBlock([]byte("no peer has this")).Cid()
	if err := start(t, config).Fetch(testContext(t), dataPin(absent), nil, nil, nil); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("the fetch ended with %v", err)
	}
}

// remoteIndex relays no block. Other peers have all or none in their stripes.
type remoteIndex struct {
	RelaySource
	coded bool
}

func (remoteIndex) Size(cid.Cid) (int, bool)                    { return 0, false }
func (x remoteIndex) InStripes(context.Context, []cid.Cid) bool { return x.coded }
