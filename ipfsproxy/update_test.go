package ipfsproxy

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// promptLeader removes a replaced pin as soon as the update begins.
type promptLeader struct {
	*fakeCluster
	statusErr error
}

func (c promptLeader) Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin {
	c.Finish(ctx, old, next, 0)
	return old
}

func (c promptLeader) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	info, _ := c.fakeCluster.Status(ctx, id, local)
	return info, c.statusErr
}

// A failed update makes the new pin direct again, so the old one must not have gone by then.
func TestUpdateToADirectPinKeepsOneVersion(t *testing.T) {
	for _, statusErr := range []error{nil, context.Canceled} {
		cluster := promptLeader{newFakeCluster(), statusErr}
		cluster.pins[pbNode.Cid] = api.Pin{Cid: pbNode, PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
		cluster.pins[rawLeaf.Cid] = api.Pin{Cid: rawLeaf, PinOptions: api.PinOptions{Mode: api.ModeDirect}}
		h := New(Deps{Service: cluster, Replacements: cluster, Node: &fakeNode{}}, Config{})
		got := respondTo(h, uploadAs(api.Caller{}, fmt.Sprintf("/api/v0/pin/update?arg=%s&arg=%s", pbNode, rawLeaf), 0))
		_, kept := cluster.pins[pbNode.Cid]
		undone, failed := cluster.pins[rawLeaf.Cid].Mode == api.ModeDirect, statusErr != nil
		if kept != failed || undone != failed || (got.Code != http.StatusOK) != failed {
			t.Errorf("%d %s: the old pin is kept: %t; the new one is direct: %t", got.Code, got.Body, kept, undone)
		}
	}
}
