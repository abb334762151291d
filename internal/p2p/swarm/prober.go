package swarm

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Prober detects members whose process has exited. Their machine refuses connections, unlike that
// of a peer that is slow, suspended or partitioned. See docs/internals/decisions/repair.md.
type Prober struct {
	watched   func() []peer.ID // members to probe; empty keeps the previous set
	connected func(peer.ID) bool
	// locate returns a reachable listen address of a connected member, or nil.
	locate func(context.Context, peer.ID) multiaddr.Multiaddr
	// refuses reports whether the machine at an address refuses the connection.
	refuses func(context.Context, multiaddr.Multiaddr) bool

	// rest, if not nil, may wait while no probe is needed, until a connection closes or the leader
	// changes. It returns false if it did not wait.
	rest func(ctx context.Context, watched []peer.ID) bool

	locating chan struct{} // semaphore for locate

	mu      sync.Mutex
	targets map[peer.ID]*target
}

// target is the probe state of one member.
type target struct {
	at      multiaddr.Multiaddr // nil if unknown
	away    bool                // disconnected at the last check
	refused time.Duration       // how long probes have been refused
	due     time.Time           // next probe; zero means every interval
	probing bool
	missed  int // consecutive attempts in which locate found no address
}

const (
	probeInterval = 250 * time.Millisecond
	// probeTimeout can be short, because a refusal is immediate.
	probeTimeout = time.Second
	// fastProbeWindow is how long a refusing member is probed at the full rate.
	fastProbeWindow = 15 * time.Second
	// Cache lifetimes of locate's result, since a member may move without visibly disconnecting.
	locatedTTL   = 10 * time.Minute
	unlocatedTTL = 30 * time.Second
	// restLimit is the longest pause of a follower that is connected to the leader.
	restLimit = 10 * time.Second
	// unclearRetry is the delay after a probe that was not refused.
	unclearRetry = 500 * time.Millisecond
)

// NewProber returns a Prober that checks whether the members listed by watched refuse connections;
// Run starts it.
func NewProber(h host.Host, t *Trust, watched func() []peer.ID, raft Leadership) *Prober {
	closed := make(chan struct{}, 1)
	h.Network().Notify(&network.NotifyBundle{DisconnectedF: func(network.Network, network.Conn) {
		select {
		case closed <- struct{}{}:
		default:
		}
	}})
	return &Prober{watched: watched, targets: map[peer.ID]*target{}, locating: make(chan struct{}, maxDials), refuses: refuses,
		connected: func(id peer.ID) bool { return h.Network().Connectedness(id) == network.Connected },
		locate:    func(ctx context.Context, id peer.ID) multiaddr.Multiaddr { return locate(ctx, h, t, id) },
		rest: func(ctx context.Context, watched []peer.ID) bool {
			changed := raft.LeaderChanged()
			if leader, known := raft.Leader(); !known || !slices.Equal(watched, []peer.ID{leader}) {
				return false // this peer leads and must also notice new members, or the leader has just changed
			}
			select {
			case <-closed:
			case <-changed:
			case <-time.After(restLimit):
			case <-ctx.Done():
			}
			return true
		}}
}

// Leadership tells a Prober who leads, and when that changes.
type Leadership interface {
	Leader() (peer.ID, bool)
	LeaderChanged() <-chan struct{}
}

// Undialable reports whether a member was connected while two attempts in a row to dial it failed.
func (p *Prober) Undialable(id peer.ID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.targets[id]
	return s != nil && s.missed >= 2
}

// RefusedFor returns how long a member has refused connections, or 0. Time in which this peer was
// suspended does not count.
func (p *Prober) RefusedFor(id peer.ID) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.targets[id]; s != nil {
		return s.refused
	}
	return 0
}

// Run checks every probeInterval whether disconnected members refuse connections, until ctx is done.
func (p *Prober) Run(ctx context.Context) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	for ctx.Err() == nil {
		watched, all := p.retain(p.watched()), true
		for _, id := range watched {
			connected := p.connected(id)
			all = all && connected
			if s := p.claim(id, connected); s != nil {
				probes.Go(func() { p.probe(ctx, id, s, connected) })
			}
		}
		worker.Report(ctx, nil)
		if !all {
			backoff.Sleep(ctx, probeInterval) // in full, because each refusal counts as that long
		} else if p.rest == nil || !p.rest(ctx, watched) {
			backoff.Poll(ctx, probeInterval)
		}
	}
	return nil
}

// retain makes ids the probe targets and returns them. If ids is empty, it keeps and returns the
// current targets.
func (p *Prober) retain(ids []peer.ID) []peer.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(ids) == 0 {
		return slices.Collect(maps.Keys(p.targets))
	}
	for _, id := range ids {
		if p.targets[id] == nil {
			p.targets[id] = &target{}
		}
	}
	if len(p.targets) > len(ids) {
		maps.DeleteFunc(p.targets, func(id peer.ID, _ *target) bool { return !slices.Contains(ids, id) })
	}
	return ids
}

// claim returns a member's target for exclusive use if a probe is due, or nil.
func (p *Prober) claim(id peer.ID, connected bool) *target {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.targets[id]
	if connected {
		s.refused = 0
	}
	if s.probing {
		return nil
	}
	if s.away == connected { // the connection state changed
		s.away, s.due = !connected, time.Time{}
	}
	if time.Now().Before(s.due) || !connected && s.at == nil {
		return nil
	}
	s.probing = true
	return s
}

// probe locates a connected member, or dials the last address of a disconnected one.
func (p *Prober) probe(ctx context.Context, id peer.ID, s *target, connected bool) {
	at, refused := s.at, false
	if connected {
		p.locating <- struct{}{} // limits concurrency, because a new leader locates all members at once
		at = p.locate(ctx, id)
		<-p.locating
	} else {
		refused = p.refuses(ctx, at) && !p.connected(id)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.at, s.probing, s.due = at, false, time.Time{}
	if !refused {
		s.refused = 0
	} else {
		s.refused += probeInterval
	}
	switch {
	case connected && at != nil:
		s.due, s.missed = time.Now().Add(locatedTTL), 0
	case connected:
		s.due, s.missed = time.Now().Add(unlocatedTTL), s.missed+1
	case !refused:
		s.due = time.Now().Add(unclearRetry)
	case s.refused > fastProbeWindow:
		s.due = time.Now().Add(addressInterval)
	}
}

// locate returns the address at which a member was dialed, or else an advertised one that works.
func locate(ctx context.Context, h host.Host, t *Trust, id peer.ID) multiaddr.Multiaddr {
	for _, c := range slices.Backward(h.Network().ConnsToPeer(id)) { // newest first
		if c.Stat().Direction == network.DirOutbound && !mesh.Relayed(c.RemoteMultiaddr()) {
			return c.RemoteMultiaddr()
		}
	}
	known, err := t.Known()
	if err != nil {
		return nil // the pinset is closing
	}
	for _, m := range known {
		if m.ID != id {
			continue
		}
		for _, at := range Transports(m) {
			dial, cancel := context.WithTimeout(ctx, dialTimeout)
			found, err := identify(dial, h, at)
			cancel()
			if err == nil && found == id {
				return at
			}
		}
	}
	return nil
}

func refuses(ctx context.Context, at multiaddr.Multiaddr) bool {
	kind, address, err := manet.DialArgs(at)
	if err != nil {
		return false
	}
	dialer := net.Dialer{Timeout: probeTimeout}
	conn, err := dialer.DialContext(ctx, kind, address)
	if err == nil {
		_ = conn.Close() // only a probe
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
