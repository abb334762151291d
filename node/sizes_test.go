package node

import (
	"context"
	"sync"
	"testing"

	blocks "github.com/ipfs/go-block-format"
)

// Each block counts once (api.SizeNote). The size is the same whether the pin is fetched or already local.
func TestRepeatedBlocksCountAlike(t *testing.T) {
	a, b, plain := rawBlock(t, []byte("a")), rawBlock(t, []byte("leaf b")), parent(t)
	inner := parent(t, a, b)
	root := parent(t, a, a, a, b, a, inner, plain, b, inner, plain)
	counted := []blocks.Block{root, a, b, inner, plain}
	// The leaves are still pending when the inner block that also links to them arrives.
	innerCame := make(chan struct{})
	received := sync.OnceFunc(func() { close(innerCame) })
	holder := &member{blocks: []blocks.Block{root, inner, plain, a, b}, before: func(ctx context.Context, next blocks.Block) bool {
		if next == a {
			select {
			case <-innerCame:
			case <-ctx.Done():
			}
		}
		return true
	}}
	sink, stop := holder.lendTo(t, testConfig(t))
	defer stop()
	for _, how := range []string{"fetched", "here already"} {
		var count, size uint64
		if err := sink.Fetch(testContext(t), dataPin(root.Cid()), holder.infos(), func(c, s uint64) {
			if count, size = c, s; count > 1 {
				received()
			}
		}, nil); err != nil {
			t.Fatal(err)
		}
		if count != uint64(len(counted)) || size != uint64(totalSize(counted)) {
			t.Errorf("%s: %d blocks of %d bytes, want %d of %d", how, count, size, len(counted), totalSize(counted))
		}
	}
}
