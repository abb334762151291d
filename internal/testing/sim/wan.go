package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// ZoneLink describes each direction between any two zones. The zero value is a local network.
type ZoneLink struct {
	Delay time.Duration // one way
	Rate  int           // bytes of blocks per second, shared by the peers of the two zones; 0 means no limit
}

const (
	packetBytes       = 1400
	retransmitTimeout = 200 * time.Millisecond // TCP's minimum on Linux
	maxRetransmits    = 8
	routerQueue       = 100 * time.Millisecond // the longest that a small message waits on a saturated link
)

// wan adds distance, rate limits and packet loss to the network. As over TCP, they delay messages and drop
// none. network.mu guards it.
type wan struct {
	between    ZoneLink
	zones      map[peer.ID]string
	packetLoss map[peer.ID]float64
	busyUntil  map[[2]string]time.Time // when the link from one zone to another has sent what it was given
}

// route returns the zones at the ends of a link, and what lies between them.
func (w *wan) route(l link) (zones [2]string, _ ZoneLink) {
	zones = [2]string{w.zones[l.from], w.zones[l.to]}
	if zones[0] == zones[1] || zones[0] == "" || zones[1] == "" {
		return zones, ZoneLink{}
	}
	return zones, w.between
}

func (w *wan) loss(l link) float64 {
	if l.from == l.to {
		return 0
	}
	return max(w.packetLoss[l.from], w.packetLoss[l.to])
}

// latency returns the delay of a message of one packet.
func (w *wan) latency(l link, rng *rand.Rand) time.Duration {
	zones, route := w.route(l)
	delay := route.Delay + w.timeouts(l, rng)
	if route.Rate > 0 {
		delay += min(max(time.Until(w.busyUntil[zones]), 0), routerQueue)
	}
	return delay
}

// timeouts returns how long one packet waits for retransmissions, whose timeout doubles.
func (w *wan) timeouts(l link, rng *rand.Rand) (total time.Duration) {
	for n, loss := 0, w.loss(l); loss > 0 && n < maxRetransmits && rng.Float64() < loss; n++ {
		_, route := w.route(l)
		total += (retransmitTimeout + 2*route.Delay) << n
	}
	return total
}

// transmit takes a link's capacity for some bytes, and returns how long their sender is busy.
func (w *wan) transmit(l link, bytes int, rng *rand.Rand) (busy time.Duration) {
	zones, route := w.route(l)
	if route.Rate > 0 && bytes > 0 {
		busy = max(time.Until(w.busyUntil[zones]), 0) + time.Duration(bytes)*time.Second/time.Duration(route.Rate)
		w.busyUntil[zones] = time.Now().Add(busy)
	}
	for loss := w.loss(l); loss > 0 && bytes >= packetBytes; bytes -= packetBytes {
		if rng.Float64() < loss { // the next packets reveal the loss within a round trip
			busy += 2*route.Delay + w.timeouts(l, rng)
		}
	}
	return busy
}

// withWAN calls use with the network locked.
func (n *network) withWAN(use func(*wan)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	use(&n.wan)
}

// shaped reports whether a link has distance, a rate limit or packet loss.
func (n *network) shaped(l link) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, route := n.wan.route(l)
	return route != ZoneLink{} || n.wan.loss(l) > 0
}

// transit returns how long a message keeps its sender busy, and how much later it arrives.
func (n *network) transit(l link, bytes int) (busy, latency time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	latency = n.wan.latency(l, n.rngOf(l))
	return n.wan.transmit(l, bytes, n.rngOf(l)), latency
}

// pause sleeps for d, and reports whether ctx has lasted.
func pause(ctx context.Context, d time.Duration) bool {
	return d <= 0 || backoff.Sleep(ctx, d)
}

// blockTime returns how long bitswap needs to send a block between two IPFS nodes.
func (w *world) blockTime(from, to peer.ID, bytes int) time.Duration {
	var l link
	for _, p := range w.Peers() {
		switch p.IPFS {
		case from:
			l.from = p.ID
		case to:
			l.to = p.ID
		}
	}
	busy, latency := w.net.transit(l, bytes)
	return busy + latency
}

// LinkZones sets the links between peers with different tags "zone". Heal does not change them.
func (w *world) LinkZones(between ZoneLink) {
	w.net.withWAN(func(n *wan) {
		n.between = between
		clear(n.busyUntil)
	})
}

// LosePackets drops a fraction of the packets to and from a peer, until it is set to 0 or Heal is called.
func (w *world) LosePackets(p *Peer, fraction float64) {
	w.net.withWAN(func(n *wan) { n.packetLoss[p.ID] = fraction })
}

// measureLoss returns the true loss on the links to the running peers, or nil if there is none. A real peer
// needs some seconds to estimate it.
func (p *Peer) measureLoss() (links []api.LinkLoss) {
	n := p.world.net
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, other := range p.world.Peers() {
		if l := (link{p.ID, other.ID}); other != p && n.running[other.ID] != nil && !n.blocked[l] {
			links = append(links, api.LinkLoss{Peer: other.ID, Percent: int(100 * n.wan.loss(l))})
		}
	}
	if !slices.ContainsFunc(links, func(l api.LinkLoss) bool { return l.Percent > 0 }) {
		return nil
	}
	return links
}

// Zone returns the peer's tag "zone".
func (p *Peer) Zone() string { return p.config.Tags["zone"] }

// InZone returns the peers of a zone, including removed ones.
func (w *world) InZone(zone string) []*Peer {
	return slices.DeleteFunc(slices.Clone(w.Peers()), func(p *Peer) bool { return p.Zone() != zone })
}

// CutZone cuts or restores the links between a zone and all other peers.
func (w *world) CutZone(zone string, cut bool) {
	for _, inside := range w.InZone(zone) {
		for _, other := range w.Peers() {
			if other.Zone() != zone {
				w.Cut(inside, other, cut)
				w.Cut(other, inside, cut)
			}
		}
	}
}
