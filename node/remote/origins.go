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
	busy  map[peer.ID]chan struct{} // closed when the calls to the node about an entry have ended
}

// lock waits until no other call changes an origin's entry. named is zero if this peer has added none.
func (l *originList) lock(ctx context.Context, id peer.ID) (named time.Time, err error) {
	for ctx.Err() == nil {
		l.mu.Lock()
		if l.busy == nil {
			l.named, l.busy = map[peer.ID]time.Time{}, map[peer.ID]chan struct{}{}
		}
		ended, busy := l.busy[id]
		if !busy {
			l.busy[id], named = make(chan struct{}), l.named[id]
			l.mu.Unlock()
			return named, nil
		}
		l.mu.Unlock()
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
	return named, ctx.Err()
}

func (l *originList) unlock(id peer.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.busy[id])
	delete(l.busy, id)
}

// renew records that an origin was named now. It returns false if the list has no room for it.
func (l *originList) renew(id peer.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ours := l.named[id]; !ours && len(l.named) >= maxListedOrigins {
		return false
	}
	l.named[id] = time.Now()
	return true
}

func (l *originList) forget(id peer.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.named, id)
}

// olderThan returns the origins that were last named at least age ago.
func (l *originList) olderThan(age time.Duration) (ids []peer.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, named := range l.named {
		if time.Since(named) >= age {
			ids = append(ids, id)
		}
	}
	return ids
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
	named, err := l.lock(ctx, origin.ID)
	if err != nil {
		return err
	}
	defer l.unlock(origin.ID)
	if named.IsZero() {
		var listed struct{ Peers []peer.AddrInfo }
		err := p.quickCall(ctx, "swarm/peering/ls", nil, nil, &listed)
		if err != nil || slices.ContainsFunc(listed.Peers, func(i peer.AddrInfo) bool { return i.ID == origin.ID }) {
			return err
		}
	}
	addrs, err := peer.AddrInfoToP2pAddrs(&origin)
	if err != nil || !l.renew(origin.ID) {
		return err
	}
	args := make([]string, len(addrs))
	for i, addr := range addrs {
		args[i] = addr.String()
	}
	return p.quickCall(ctx, "swarm/peering/add", args, nil, &struct{}{})
}

// unlistOrigins removes the entries that were last named at least age ago. Their connections stay open.
func (p *peering) unlistOrigins(ctx context.Context, age time.Duration) {
	l := &p.origins
	ctx, cancel := context.WithTimeout(ctx, unlistTimeout)
	defer cancel()
	for _, id := range l.olderThan(age) {
		named, err := l.lock(ctx, id)
		if err != nil {
			return
		}
		if time.Since(named) >= age { // a fetch may have named it meanwhile
			if err := p.quickCall(ctx, "swarm/peering/rm", []string{id.String()}, nil, &struct{}{}); err == nil || ctx.Err() == nil {
				l.forget(id)
			}
		}
		l.unlock(id)
	}
}
