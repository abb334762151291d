package asking

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	unfetchedInterval = 2 * time.Second
	// unfetchedMax is how many statuses are read from one peer. It may have the pins beyond those.
	unfetchedMax = 20_000
	// unfetchedRest times the duration of a poll passes before that peer is polled again.
	unfetchedRest = 5
	// unfetchedStale is how long the last answer of a peer counts while it is up and polls fail.
	unfetchedStale = 15 * time.Second
)

// poll is when one peer last answered, and when it is asked next.
type poll struct{ answered, next time.Time }

// WatchUnfetched records which pins each peer has searched for without finding a block, until ctx
// ends. A dead peer cannot say that it has no copy, so it is asked beforehand. Every voter asks,
// because the peer that dies may be the leader. See docs/internals/decisions/repair.md.
func (c *Statuses) WatchUnfetched(ctx context.Context) {
	polls := map[peer.ID]*poll{}
	settled := uint64(0) // the pinset's index one round ago
	backoff.Every(ctx, unfetchedInterval, func() {
		applied, members, held, votes := c.state.Applied(), c.peers.Members(), c.state.Stats().Peers, c.peers.Votes()
		c.peers.ForgetUnfetched(func(id peer.ID) bool { return !votes || held[id] == 0 && !slices.Contains(members, id) })
		before := polls
		polls = map[peer.ID]*poll{}
		var asked sync.WaitGroup
		for _, member := range members {
			p := before[member]
			if p == nil {
				p = &poll{}
			}
			if polls[member] = p; votes && !time.Now().Before(p.next) {
				asked.Go(func() { c.pollUnfetched(ctx, member, p, settled) })
			}
		}
		asked.Wait()
		settled = applied
	})
}

func (c *Statuses) pollUnfetched(ctx context.Context, member peer.ID, p *poll, settled uint64) {
	view, _ := c.peers.View(member)
	if view.State.Lost() {
		return
	}
	up, begun := view.State == api.PeerUp, time.Now()
	if report := view.Report; up && report.PinsKnown != nil && report.Held != nil && *report.PinsKnown <= report.Held.All().Pins {
		c.peers.SetUnfetched(member, nil) // all of its pins are complete
		return
	}
	pins, err := c.unfetchedAt(ctx, member, settled)
	switch {
	case err == nil:
		c.peers.SetUnfetched(member, pins)
		p.answered, p.next = begun, time.Now().Add(unfetchedRest*time.Since(begun))
	case up && begun.Sub(p.answered) > unfetchedStale:
		c.peers.SetUnfetched(member, nil)
	}
}

// unfetchedAt asks a peer for the pins of which it found no block. It leaves out pins that changed
// after the index settled, because the peer's status may be older than that change.
func (c *Statuses) unfetchedAt(ctx context.Context, member peer.ID, settled uint64) (peers.Unfetched, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	pins := peers.Unfetched{}
	for info, err := range c.StatusesAt(ctx, member, api.StatusQuery{Filter: api.StatusPinning | api.StatusPinError, Limit: unfetchedMax, SignedOnce: true}) {
		if err != nil {
			return nil, err
		}
		if info.Reason != api.ReasonNoProviders || info.Blocks > 0 {
			continue
		}
		if pin, exists := c.pinOf(info.Cid); exists && pin.Revision <= settled {
			pins.Add(pin)
		}
	}
	return pins, nil
}
