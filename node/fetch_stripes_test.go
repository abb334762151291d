package node

import (
	"testing"
	"time"

	"github.com/ipfs/go-cid"
)

// No IPFS node sends the blocks, as if they had to be decoded from another pin's stripes (INV-LINKED).
func TestFetchOfBlocksInStripes(t *testing.T) {
	ctx, member := testContext(t), start(t, testConfig(t))
	root := add(t, member, random(t, 64<<10), "chunker=size-1024")
	for name, configure := range map[string]func(*Config){
		"after a stall":      func(c *Config) { c.StallTimeout, c.StallLimit = 500*time.Millisecond, 2 },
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
