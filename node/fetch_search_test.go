package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// Bitswap reaches no member. The root is on one, its child on another, and neither is a holder (INV-LINKED).
func TestFetchAsksEveryMember(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	child := rawBlock(t, []byte("of the old pin"))
	root := parent(t, child)
	for name, test := range map[string]struct {
		block blocks.Block // what the second member answers
		err   error
		want  api.PinReason
	}{
		"has it":          {block: child},
		"denies it":       {want: api.ReasonNoProgress},
		"is down":         {err: api.ErrNotFound, want: api.ReasonNoProgress},
		"does not answer": {err: errors.New("no route"), want: api.ReasonUnanswered},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := testConfig(t)
			c.StallTimeout, c.StallLimit = safeStallTimeout, 2
			c.Lend = func(_ context.Context, of peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
				return func(yield func(blocks.Block, error) bool) {
					if of == "m0" && wanted[0] == root.Cid() {
						yield(root, nil)
					} else if of == "m1" && wanted[0] == child.Cid() && (test.block != nil || test.err != nil) {
						yield(test.block, test.err)
					}
				}
			}
			var members []peer.AddrInfo
			for i := range 40 {
				members = append(members, peer.AddrInfo{ID: peer.ID(fmt.Sprint("m", i))})
			}
			n := start(t, c)
			n.Peer(members)
			if err := n.Fetch(testContext(t), dataPin(root.Cid()), nil, nil, nil); api.ReasonOf(err) != test.want {
				t.Errorf("reason %q, want %q: %v", api.ReasonOf(err), test.want, err)
			}
		})
	}
}
