package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/httpguard"
)

const (
	// originDialDelay is how long the other holders get before a fetch dials the pin's origins, the nodes
	// outside the cluster that were named as having the content. Those of old pins are mostly offline.
	originDialDelay = time.Second
	// maxOriginBackoff caps the delay between dials of origins. A fetch may wait for hours.
	maxOriginBackoff = time.Minute
	// originDialTimeout lets libp2p try all addresses of an origin, of which it dials eight at a time.
	originDialTimeout = 30 * time.Second
	// maxOriginDials limits the addresses of origins whose dials began within dialTimeout. libp2p
	// queues dials beyond 160, including those to members.
	maxOriginDials = 128
)

// dialOrigins repeatedly dials the holders that are not members, until end is called. The members
// may not have the content yet, and then only the origins do. Closing needed says so, and ends originDialDelay.
func (p *peerManager) dialOrigins(ctx context.Context, o *openNode, holders []peer.AddrInfo, needed <-chan struct{}) (end func()) {
	members := p.memberSet()
	origins := slices.DeleteFunc(slices.Clone(holders), func(h peer.AddrInfo) bool { _, is := members[h.ID]; return is })
	if len(origins) == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var dials sync.WaitGroup
	dials.Go(func() {
		if len(origins) < len(holders) {
			select {
			case <-needed:
			case <-time.After(originDialDelay):
			case <-ctx.Done():
				return
			}
		}
		clearBackoff(o, origins...) // an origin may have restarted since a dial failed
		for delay := dialTimeout; ; delay = min(delay+dialTimeout, maxOriginBackoff) {
			for _, origin := range origins {
				p.startOriginDial(ctx, o, origin, &dials)
			}
			if !backoff.Sleep(ctx, delay) {
				return
			}
		}
	})
	return func() { cancel(); dials.Wait() }
}

// startOriginDial dials an outside node in a goroutine of dials, unless it is connected, being
// dialled or not admitted. It waits for room under maxOriginDials, so callers take turns however
// many origins each has. An origin without addresses is looked up in the DHT.
func (p *peerManager) startOriginDial(ctx context.Context, o *openNode, origin peer.AddrInfo, dials *sync.WaitGroup) {
	if origin.ID == "" || origin.ID == o.core.Identity || !p.admits(origin.ID) || connected(o, origin.ID) {
		return
	}
	key := origin.String() // includes the addresses, so that wrong ones do not hold up the right ones
	if _, busy := p.dialing.LoadOrStore(key, true); busy {
		return
	}
	weight := int64(min(max(len(origin.Addrs), 1), swarm.DefaultPerPeerRateLimit))
	if p.originDials.Acquire(ctx, weight) != nil {
		p.dialing.Delete(key)
		return
	}
	dials.Go(func() {
		defer p.dialing.Delete(key)
		release := sync.OnceFunc(func() { p.originDials.Release(weight) })
		defer release()
		defer time.AfterFunc(dialTimeout, release).Stop()
		ctx, cancel := context.WithTimeout(ctx, originDialTimeout)
		defer cancel()
		if err := o.core.PeerHost.Connect(ctx, origin); err != nil {
			p.logger.Debug("could not connect to an origin", "peer", origin.ID, "error", err)
		}
	})
}

// sourceHint returns an error suffix that says why a public node cannot have tried all sources, or "".
func (p *peerManager) sourceHint(o *openNode, holders []peer.AddrInfo) (hint string) {
	if !p.config.Public {
		return ""
	}
	if !slices.ContainsFunc(o.core.PeerHost.Network().Peers(), func(id peer.ID) bool { return !p.isMember(id) }) {
		hint = "; this peer has no connection to the public network (see 'cluster-ctl health check')"
	}
	if slices.ContainsFunc(holders, p.httpGuard().Refuses) {
		hint += "; an origin was not dialled: " + httpguard.ErrPrivate.Error()
	}
	return hint
}

func (p *peerManager) isDialing(origin peer.AddrInfo) bool {
	_, is := p.dialing.Load(origin.String())
	return is
}

// clearBackoff lets the next dials of nodes proceed although earlier ones failed.
func clearBackoff(o *openNode, nodes ...peer.AddrInfo) {
	if s, ok := o.core.PeerHost.Network().(*swarm.Swarm); ok {
		for _, info := range nodes {
			s.Backoff().Clear(info.ID)
		}
	}
}
