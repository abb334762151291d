package health

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ID returns this peer's identity and health.
func (c *Health) ID(ctx context.Context) (api.ID, error) { return c.LocalID(ctx) }

// Version returns the version of this peer's program.
func (c *Health) Version() api.Version { return c.cfg.Version }

// Peers yields the identity and health of every member, ordered by peer ID. An unreachable member
// has Error set.
func (c *Health) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	return func(yield func(api.ID, error) bool) {
		ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
		defer cancel()
		members, alerts := c.peers.Members(), c.Alerts()
		ids := make([]api.ID, len(members))
		var wg sync.WaitGroup
		for i, member := range members {
			wg.Go(func() { ids[i] = c.fetchID(ctx, member, alerts) })
		}
		wg.Wait()
		for _, id := range ids {
			if !yield(id, nil) {
				return
			}
		}
	}
}

func (c *Health) fetchID(ctx context.Context, member peer.ID, alerts []api.Alert) api.ID {
	fetch := func() (api.ID, error) {
		if member == c.cfg.Self {
			return c.LocalID(ctx)
		}
		var id api.ID
		err := c.peers.Ask(ctx, member, func() (err error) {
			id, err = c.remote.ID(ctx, member)
			return err
		})
		return id, err
	}
	began := time.Now()
	id, err := fetch()
	if latency := time.Since(began).Round(10 * time.Microsecond).Seconds(); err == nil && member != c.cfg.Self {
		id.LatencySeconds = &latency
	}
	if err != nil {
		id = api.ID{ID: member, Error: err.Error(), PeerName: c.peers.NameOf(member),
			Addresses: []multiaddr.Multiaddr{}, ClusterPeers: []peer.ID{}, ClusterPeersAddresses: []multiaddr.Multiaddr{},
			IPFS: api.IPFSID{Addresses: []multiaddr.Multiaddr{}}}
	}
	c.describe(&id, alerts)
	return id
}
