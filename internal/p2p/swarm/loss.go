package swarm

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// While loss is suspected, each neighbour gets up to samplePings pings per round, so that idle links are measured too.
const (
	samplePings = 8
	samplePause = 50 * time.Millisecond
)

// tcpCounts are the kernel's totals for one connection; see sickness.Round. The packet counts wrap around.
type tcpCounts struct {
	sent, resent, needless uint32
	bytes                  uint64
	roundTrip              time.Duration // the shortest of the last minutes, or 0
}

type socket struct {
	raw  syscall.RawConn
	last tcpCounts
}

// lossMeter measures packet loss from TCP's retransmissions. Unlike the time of a ping, those do not depend on
// distance or on busy processors. The zero value is ready to use.
type lossMeter struct {
	mu       sync.Mutex
	sockets  map[*secureConn]*socket
	windows  map[peer.ID]*sickness.LossWindow
	reported []api.LinkLoss
	// roundTrips outlast the connections, most of which are opened on demand.
	roundTrips map[peer.ID]time.Duration
}

// socketOf returns nil for a connection that has no socket of its own, such as a relayed one.
func socketOf(bare net.Conn) syscall.RawConn {
	if tcp, ok := bare.(syscall.Conn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}

// track measures a connection until forget.
func (m *lossMeter) track(c *secureConn, raw syscall.RawConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sockets == nil {
		m.sockets, m.roundTrips = map[*secureConn]*socket{}, map[peer.ID]time.Duration{}
	}
	m.sockets[c] = &socket{raw: raw}
}

func (m *lossMeter) forget(c *secureConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.sockets, c)
}

// read returns the traffic with each peer since the last call. The caller holds m.mu.
func (m *lossMeter) read() map[peer.ID]sickness.Round {
	rounds := map[peer.ID]sickness.Round{}
	for c, s := range m.sockets {
		now, err := readTCP(s.raw)
		if err != nil {
			delete(m.sockets, c)
			continue
		}
		r, seen := rounds[c.other]
		if !seen || now.roundTrip < m.roundTrips[c.other] {
			m.roundTrips[c.other] = now.roundTrip
		}
		r.Sent += int(now.sent - s.last.sent)
		r.Resent += int(now.resent - s.last.resent)
		r.Needless += int(now.needless - s.last.needless)
		r.Bytes += now.bytes - s.last.bytes
		rounds[c.other], s.last = r, now
	}
	return rounds
}

// sample ends a round, and reports whether loss is suspected, here or by another peer. Only then is it reported.
func (m *lossMeter) sample(members []peer.ID, suspected bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	rounds, before := m.read(), m.windows
	maps.DeleteFunc(m.roundTrips, func(id peer.ID, _ time.Duration) bool { return !slices.Contains(members, id) })
	m.windows, m.reported = make(map[peer.ID]*sickness.LossWindow, len(rounds)), nil
	for _, id := range members {
		round, connected := rounds[id]
		if !connected {
			continue
		}
		w := before[id]
		if w == nil {
			w = new(sickness.LossWindow)
		}
		w.Add(round)
		m.windows[id], suspected = w, suspected || w.Suspicious()
	}
	for id, w := range m.windows {
		if percent, known := w.Percent(); known && suspected {
			m.reported = append(m.reported, api.LinkLoss{Peer: id, Percent: percent})
		}
	}
	slices.SortFunc(m.reported, func(a, b api.LinkLoss) int { return cmp.Compare(a.Peer, b.Peer) })
	return suspected
}

// Loss returns the loss on each measured link, or nil if none is suspected. The result must not be modified.
func (b *AddressBook) Loss() []api.LinkLoss {
	m := &b.signs.loss
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reported
}

// RoundTrip returns the shortest round trip that the kernel has lately seen on a direct connection to a member, or 0.
// Queues and busy processors do not lengthen it.
func (b *AddressBook) RoundTrip(id peer.ID) time.Duration {
	m := &b.signs.loss
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.roundTrips[id]
}

// measureLoss ends a round of measurements, and sends the pings for the next one in goroutines of pings.
func (b *AddressBook) measureLoss(ctx context.Context, members []peer.ID, pings *sync.WaitGroup) {
	named := slices.ContainsFunc(members, func(id peer.ID) bool {
		view := b.view(id)
		return view.State == api.PeerUp && sickness.LosesTo(view.Report.Vitals, b.self)
	})
	if !b.signs.loss.sample(members, named) {
		return
	}
	for id := range ring.Neighbours(b.self, members) {
		if !b.connected(id) || b.Unresponsive(id) {
			continue
		}
		pings.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, addressInterval)
			defer cancel()
			for range samplePings {
				if b.ping(ctx, id) != nil || !backoff.Sleep(ctx, samplePause) {
					return
				}
			}
		})
	}
}
