package rpc

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
)

func (f *fakePeer) Allocate(ctx context.Context, _ peer.ID, options api.PinOptions) (api.Placement, error) {
	return api.Placement{Peers: affinity.Of(ctx), Min: options.ReplicationFactorMin}, nil
}

func TestAffinityReachesTheLeader(t *testing.T) {
	eachTransport(t, true, func(t *testing.T, c *Client, from peer.ID, to *fakePeer) {
		want := []peer.ID{to.id, from}
		got, err := c.Allocate(affinity.With(t.Context(), want), to.id, api.PinOptions{ReplicationFactorMin: 2})
		if err != nil || got.Min != 2 || !slices.Equal(got.Peers, want) {
			t.Errorf("%+v, %v", got, err)
		}
		if _, err := c.Pin(t.Context(), to.id, api.PinRequest{Cid: testCid(t), Affinity: want}); err != nil || !slices.Equal(to.request.Affinity, want) {
			t.Errorf("%+v, %v", to.request, err)
		}
	})
}

func TestAffinityIsCompatibleWithPlainOptions(t *testing.T) {
	options := apitest.EveryOption(t)
	var want, atOlder api.PinOptions
	var fromOlder allocateRequest
	err := errors.Join(recode(options, &want), recode(options, &fromOlder), recode(allocateRequest{options, options.UserAllocations}, &atOlder))
	if err != nil || !reflect.DeepEqual(atOlder, want) || !reflect.DeepEqual(fromOlder, allocateRequest{PinOptions: want}) {
		t.Errorf("an older leader gets %+v, and an older peer sends %+v: %v", atOlder, fromOlder, err)
	}
}
