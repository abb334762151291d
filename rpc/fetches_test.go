package rpc

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestFetchCalls(t *testing.T) {
	caller, callee := newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	known, unknown := api.NewCid(blocks.NewBlock([]byte("a")).Cid()), api.NewCid(blocks.NewBlock([]byte("b")).Cid())
	query := api.FetchQuery{Cid: known, Mode: api.ModeRecursive, Offset: 3, Limit: 4}
	state := api.FetchState{Stage: api.FetchReceiving, Rate: 5, Stored: []api.Cid{unknown}, Next: 4}
	services := stubServices()
	services.Receiver = func(c api.Cid) peer.ID { return map[api.Cid]peer.ID{known: caller.ID()}[c] }
	services.FetchState = func(_ context.Context, q api.FetchQuery) (api.FetchState, error) {
		return map[api.FetchQuery]api.FetchState{query: state}[q], nil
	}
	if _, err := Serve(callee, services, func(peer.ID) Role { return Learner }); err != nil {
		t.Fatal(err)
	}
	c := NewClient(NewTransport(caller))
	if got, err := c.Receivers(t.Context(), callee.ID(), []api.Cid{unknown, known}); err != nil || !slices.Equal(got, []peer.ID{"", caller.ID()}) {
		t.Errorf("receivers: %v, %v", got, err)
	}
	if _, err := c.Receivers(t.Context(), callee.ID(), slices.Repeat([]api.Cid{known}, maxWanted+1)); codeOf(err) != api.CodeInvalid {
		t.Errorf("too many CIDs: %v", err)
	}
	if got, err := c.FetchState(t.Context(), callee.ID(), query); err != nil || !reflect.DeepEqual(got, state) {
		t.Errorf("state: %+v, %v", got, err)
	}
}
