package remote

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// originLease is how long an origin stays in the node's peering list after it was last named.
	originLease = 2 * time.Minute
	// maxListedOrigins limits those entries, and the origins that one fetch dials.
	maxListedOrigins = 256
	// unlistTimeout bounds the removal of entries, which also happens at shutdown.
	unlistTimeout = 2 * time.Second
)

// originList holds the entries that this peer has added to the node's peering list, which Kubo keeps
// in memory. Kubo sends no wants to a connected node outside its LAN unless that list has it.
type originList struct {
	mu    sync.Mutex
	named map[peer.ID]time.Time
}

// split separates the holders that are members from the origins.
func (p *peering) split(holders []peer.AddrInfo) (members, origins []peer.AddrInfo) {
	self := p.ID()
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	for _, h := range holders {
		if slices.ContainsFunc(p.wanted, func(m peer.AddrInfo) bool { return m.ID == h.ID }) {
			members = append(members, h)
		} else if h.ID != "" && h.ID != self {
			origins = append(origins, h)
		}
	}
	return members, origins
}

// askOrigins makes the node send its wants to the origins, and dials them all at once in goroutines of dials.
func (p *peering) askOrigins(ctx context.Context, origins []peer.AddrInfo, dials *sync.WaitGroup) {
	for _, origin := range origins[:min(len(origins), maxListedOrigins)] {
		if !p.Reaches(origin.ID) {
			dials.Go(func() { p.dial(ctx, origin) })
		}
		if err := p.listOrigin(ctx, origin); err != nil { // another cluster refuses this, and does not need it
			p.logger.Debug("cannot add an origin to the peering list of the IPFS node", "origin", origin.ID, "err", err)
		}
	}
}

// listOrigin adds an origin to the node's peering list, unless the node's operator has.
func (p *peering) listOrigin(ctx context.Context, origin peer.AddrInfo) error {
	l := &p.origins
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ours := l.named[origin.ID]; !ours {
		var listed struct{ Peers []peer.AddrInfo }
		err := p.quickCall(ctx, "swarm/peering/ls", nil, nil, &listed)
		if err != nil || len(l.named) >= maxListedOrigins || slices.ContainsFunc(listed.Peers, func(i peer.AddrInfo) bool { return i.ID == origin.ID }) {
			return err
		}
	}
	addrs, err := peer.AddrInfoToP2pAddrs(&origin)
	if err != nil {
		return err
	}
	args := make([]string, len(addrs))
	for i, addr := range addrs {
		args[i] = addr.String()
	}
	if l.named == nil {
		l.named = map[peer.ID]time.Time{}
	}
	l.named[origin.ID] = time.Now()
	return p.quickCall(ctx, "swarm/peering/add", args, nil, &struct{}{})
}

// unlistOrigins removes the entries that were last named at least age ago. Their connections stay open.
func (p *peering) unlistOrigins(ctx context.Context, age time.Duration) {
	l := &p.origins
	l.mu.Lock()
	defer l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, unlistTimeout)
	defer cancel()
	for id, named := range l.named {
		if time.Since(named) < age {
			continue
		}
		if err := p.quickCall(ctx, "swarm/peering/rm", []string{id.String()}, nil, &struct{}{}); err != nil && ctx.Err() != nil {
			return
		}
		delete(l.named, id)
	}
}
