package rpc

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Receivers asks the leader through which peer each CID was last pinned. The ID is "" for a CID that
// it does not remember. A peer of an earlier version returns CodeUnsupported.
func (c *Client) Receivers(ctx context.Context, to peer.ID, cids []api.Cid) ([]peer.ID, error) {
	reply, err := call[[]api.Cid, [][]byte](ctx, c, to, serviceFetches, "Receivers", cids)
	if err != nil {
		return nil, err
	}
	if len(reply) != len(cids) {
		return nil, api.Errorf(api.CodeInternal, "peer %s named %d receivers for %d CIDs", to, len(reply), len(cids))
	}
	ids := make([]peer.ID, len(reply))
	for i, id := range reply {
		ids[i] = peer.ID(id)
	}
	return ids, nil
}

// FetchState returns the state of a peer's fetch. A peer of an earlier version returns CodeUnsupported.
func (c *Client) FetchState(ctx context.Context, to peer.ID, of api.FetchQuery) (api.FetchState, error) {
	return call[api.FetchQuery, api.FetchState](ctx, c, to, serviceFetches, "State", of)
}

// CodedShards asks a holder of erasure-coded pins which shards have some of the blocks. A peer of an earlier
// version returns CodeUnsupported.
func (c *Client) CodedShards(ctx context.Context, to peer.ID, wanted []api.Cid) ([]api.Cid, error) {
	return call[[]api.Cid, []api.Cid](ctx, c, to, serviceFetches, "Locate", wanted)
}

const serviceFetches = "Fetches"

type fetchesService struct {
	locate   func([]api.Cid) []api.Cid
	receiver func(api.Cid) peer.ID
	state    func(context.Context, api.FetchQuery) (api.FetchState, error)
}

// Receivers replies with bytes, because an empty peer ID cannot be decoded.
func (s *fetchesService) Receivers(_ context.Context, cids []api.Cid, out *Reply[[][]byte]) error {
	if s.receiver == nil {
		return out.set(nil, api.Errorf(api.CodeUnsupported, "this peer does not remember which peers received pins"))
	}
	if len(cids) > maxWanted {
		return out.set(nil, api.Errorf(api.CodeInvalid, "the request has %d CIDs; send at most %d", len(cids), maxWanted))
	}
	ids := make([][]byte, len(cids))
	for i, c := range cids {
		ids[i] = []byte(s.receiver(c))
	}
	return out.set(ids, nil)
}

func (s *fetchesService) State(ctx context.Context, of api.FetchQuery, out *Reply[api.FetchState]) error {
	if s.state == nil {
		return out.set(api.FetchState{}, nil)
	}
	return out.set(s.state(ctx, of))
}

func (s *fetchesService) Locate(_ context.Context, cids []api.Cid, out *Reply[[]api.Cid]) error {
	switch {
	case len(cids) > maxWanted || slices.Contains(cids, api.Cid{}):
		return out.set(nil, api.Errorf(api.CodeInvalid, "the request has an empty CID, or too many; send at most %d", maxWanted))
	case s.locate == nil:
		return out.set(nil, nil)
	}
	return out.set(s.locate(cids), nil)
}
