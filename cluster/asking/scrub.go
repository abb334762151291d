package asking

import (
	"context"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Scrub starts or pauses the scrub on the requested peers and returns their progress. An
// unreachable peer has Error set; if req names that peer, Scrub returns the error instead. Other
// errors: invalid; not_found for an unknown peer.
func (c *Statuses) Scrub(ctx context.Context, req api.ScrubRequest) ([]api.Scrub, error) {
	if err := req.Validate(); err != nil {
		return nil, err
	}
	members := c.peers.Members()
	if req.Peer != "" {
		if !slices.Contains(members, req.Peer) {
			return nil, api.Errorf(api.CodeNotFound, "%s is not a member of this cluster; 'cluster-ctl peers ls' lists them", req.Peer)
		}
		members = []peer.ID{req.Peer}
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	out, failed := make([]api.Scrub, len(members)), make([]error, len(members))
	var wg sync.WaitGroup
	for i, member := range members {
		wg.Go(func() {
			if out[i], failed[i] = c.scrubPeer(ctx, member, req); failed[i] != nil {
				out[i] = api.Scrub{Error: failed[i].Error()}
			}
			out[i].Peer, out[i].PeerName = member, c.peers.NameOf(member)
		})
	}
	wg.Wait()
	if req.Peer != "" && failed[0] != nil {
		return nil, failed[0]
	}
	return out, nil
}

func (c *Statuses) scrubPeer(ctx context.Context, member peer.ID, req api.ScrubRequest) (out api.Scrub, err error) {
	if member == c.cfg.Self {
		return c.local.LocalScrub(ctx, req)
	}
	err = c.peers.Ask(ctx, member, func() error {
		out, err = c.remote.Scrub(ctx, member, req)
		return err
	})
	return out, err
}
