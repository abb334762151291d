package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// connectAllTimeout is how long a request to all members waits for new connections.
const connectAllTimeout = 2 * time.Second

// demand records the nodes that this one has recently needed.
type demand struct {
	added chan struct{} // capacity 1

	mu    sync.Mutex
	needs map[peer.ID]*need
}

type need struct {
	at    time.Time     // when the node was last needed
	tried chan struct{} // closed once the node was found connected or a dial has ended
}

// add records that the nodes are needed now. It returns a channel for each, which is closed once the
// node has been tried. Only members are.
func (d *demand) add(ids []peer.ID) (tried []<-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.needs == nil {
		d.needs = map[peer.ID]*need{}
	}
	for _, id := range ids {
		if d.needs[id] == nil {
			d.needs[id] = &need{tried: make(chan struct{})}
			notify(d.added)
		}
		d.needs[id].at = time.Now()
		tried = append(tried, d.needs[id].tried)
	}
	return tried
}

// has reports whether a node has been needed since current last forgot it.
func (d *demand) has(id peer.ID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.needs[id] != nil
}

// current forgets the nodes that were not needed within timeout and returns the others.
func (d *demand) current(timeout time.Duration) map[peer.ID]*need {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.needs, func(_ peer.ID, n *need) bool { return time.Since(n.at) >= timeout })
	return maps.Clone(d.needs)
}

func (d *demand) markTried(id peer.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.needs[id]; n != nil {
		select {
		case <-n.tried:
		default:
			close(n.tried)
		}
	}
}

// asksDirectly reports whether fetches and reads ask all members without bitswap.
func (p *peerManager) asksDirectly() bool { return p.config.Lend != nil && p.config.Elsewhere != nil }

// leftToBitswap returns the members that fetches and reads cannot ask directly.
func (p *peerManager) leftToBitswap() []peer.ID {
	return slices.DeleteFunc(slices.Clone(p.memberIDs()), func(id peer.ID) bool { return p.asksDirectly() && !p.config.Cluster.Down(id) })
}

// hasDistant reports whether some members are not neighbours.
func (p *peerManager) hasDistant() bool {
	members, neighbours := p.topology()
	return len(members) > len(neighbours)
}

// connectAll asks for connections to the members that are not neighbours, and waits for the first
// attempts. A member that is down therefore delays only the first of a series of requests.
func (p *peerManager) connectAll(ctx context.Context, o *openNode) {
	members, neighbours := p.topology()
	var others []peer.ID
	for id := range members {
		if !neighbours[id] && id != o.core.Identity {
			others = append(others, id)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, connectAllTimeout)
	defer cancel()
	for _, tried := range p.demand.add(others) {
		select {
		case <-tried:
		case <-ctx.Done():
		}
	}
	if context.Cause(ctx) == context.DeadlineExceeded {
		for _, id := range others {
			p.demand.markTried(id)
		}
	}
}
