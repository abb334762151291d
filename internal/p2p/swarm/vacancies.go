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

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Vacancies find out which members certainly have no process. When one ends, however
// that was, its machine closes its connections and refuses new ones. The machine of a
// peer that is slow, stopped or cut off does neither. See
// docs/internals/decisions/repair.md.
type Vacancies struct {
	watched   func() []peer.ID // whose processes matter to this peer now; none: as before
	connected func(peer.ID) bool
	// meet finds an address at which a connected member listens; nil: there is none
	// that can be reached from here.
	meet func(context.Context, peer.ID) multiaddr.Multiaddr
	// refuses says that a machine was reached, and that nobody listens there.
	refuses func(context.Context, multiaddr.Multiaddr) bool

	meeting chan struct{} // has room for those who are being met

	mu    sync.Mutex
	spots map[peer.ID]*spot
}

// spot is where a member was met.
type spot struct {
	at      multiaddr.Multiaddr // nil: nowhere
	away    bool                // it was not connected when it was looked at last
	refused time.Duration       // for how long, as far as somebody looked
	due     time.Time           // when to look again; zero: always
	looking bool
}

const (
	vacancyInterval = 250 * time.Millisecond
	// vacancyTimeout bounds a look: who refuses does so at once.
	vacancyTimeout = time.Second
	// vacancyNews is for how long a refusal is looked at closely.
	vacancyNews = 15 * time.Second
	// metTime is how long it counts that a member was met, and unmetTime that it was
	// found nowhere. It may move without a visible break of its connections.
	metTime   = 10 * time.Minute
	unmetTime = 30 * time.Second
	// unclearTime is until the next look where nobody refused: it is slow, cut off or
	// about to end.
	unclearTime = 500 * time.Millisecond
)

// NewVacancies makes those that a host finds; Run looks for them.
func NewVacancies(h host.Host, t *Trust, secret []byte, watched func() []peer.ID) *Vacancies {
	return &Vacancies{watched: watched, spots: map[peer.ID]*spot{}, meeting: make(chan struct{}, dialsAtOnce), refuses: refuses,
		connected: func(id peer.ID) bool { return h.Network().Connectedness(id) == network.Connected },
		meet:      func(ctx context.Context, id peer.ID) multiaddr.Multiaddr { return meet(ctx, h, t, secret, id) }}
}

// Of is for how long a member certainly has had no process. Time in which nobody
// looked, because this peer stood still itself, does not count. 0: it is not certain.
func (v *Vacancies) Of(id peer.ID) time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	if s := v.spots[id]; s != nil {
		return s.refused
	}
	return 0
}

// Run looks until ctx ends.
func (v *Vacancies) Run(ctx context.Context) error {
	var looks sync.WaitGroup
	defer looks.Wait()
	backoff.Every(ctx, vacancyInterval, func() {
		for _, id := range v.keep(v.watched()) {
			connected := v.connected(id)
			if s := v.take(id, connected); s != nil {
				looks.Go(func() { v.look(ctx, id, s, connected) })
			}
		}
	})
	return nil
}

// keep forgets all but some members, and returns those that are left.
func (v *Vacancies) keep(ids []peer.ID) []peer.ID {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(ids) == 0 {
		return slices.Collect(maps.Keys(v.spots))
	}
	maps.DeleteFunc(v.spots, func(id peer.ID, _ *spot) bool { return !slices.Contains(ids, id) })
	for _, id := range ids {
		if v.spots[id] == nil {
			v.spots[id] = &spot{}
		}
	}
	return ids
}

// take returns the spot of a member that is to be looked at now, by the caller alone.
func (v *Vacancies) take(id peer.ID, connected bool) *spot {
	v.mu.Lock()
	defer v.mu.Unlock()
	s := v.spots[id]
	if connected {
		s.refused = 0
	}
	if s.looking {
		return nil
	}
	if s.away == connected { // it came or went
		s.away, s.due = !connected, time.Time{}
	}
	if time.Now().Before(s.due) || !connected && s.at == nil {
		return nil
	}
	s.looking = true
	return s
}

// look meets a member that is connected, and knocks where another was.
func (v *Vacancies) look(ctx context.Context, id peer.ID, s *spot, connected bool) {
	at, refused := s.at, false
	if connected {
		v.meeting <- struct{}{} // a new leader has to meet all at once
		at = v.meet(ctx, id)
		<-v.meeting
	} else {
		refused = v.refuses(ctx, at) && !v.connected(id)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	s.at, s.looking, s.due = at, false, time.Time{}
	if !refused {
		s.refused = 0
	} else {
		s.refused += vacancyInterval
	}
	switch {
	case connected && at != nil:
		s.due = time.Now().Add(metTime)
	case connected:
		s.due = time.Now().Add(unmetTime)
	case !refused:
		s.due = time.Now().Add(unclearTime)
	case s.refused > vacancyNews:
		s.due = time.Now().Add(addressInterval)
	}
}

// meet is the address at which a member was dialled, or one of those that it tells at
// which it answers.
func meet(ctx context.Context, h host.Host, t *Trust, secret []byte, id peer.ID) multiaddr.Multiaddr {
	for _, c := range slices.Backward(h.Network().ConnsToPeer(id)) { // the newest first
		if c.Stat().Direction == network.DirOutbound {
			return c.RemoteMultiaddr()
		}
	}
	known, err := t.Known()
	if err != nil {
		return nil // the pinset is being closed
	}
	for _, m := range known {
		if m.ID != id {
			continue
		}
		for _, at := range Transports(m) {
			dial, cancel := context.WithTimeout(ctx, dialTimeout)
			found, err := Identify(dial, h, secret, at)
			cancel()
			if err == nil && found == id {
				return at
			}
		}
	}
	return nil
}

// refuses says that nobody listens at an address, by the word of the machine there.
func refuses(ctx context.Context, at multiaddr.Multiaddr) bool {
	kind, address, err := manet.DialArgs(at)
	if err != nil {
		return false
	}
	dialer := net.Dialer{Timeout: vacancyTimeout}
	conn, err := dialer.DialContext(ctx, kind, address)
	if err == nil {
		_ = conn.Close() // nothing was said
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
