package leading

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	lastInterval = 5 * time.Second // between two looks for last copies, at least
	lastShare    = 10              // a look that takes long is followed by so many times as much rest
)

// lastCopies is what this peer knows, while it leads, of pins that no living peer has
// whole, though one that is lost may. Repair leaves the lost holder among the
// allocations of such a pin, so each leader finds them anew.
type lastCopies struct {
	mu    sync.Mutex
	of    []peer.ID // that were lost at the last look
	again time.Time
	pins  int
	some  []api.Cid
	at    []peer.ID // lost peers that hold them, in the order of IDs
}

// LookForLastCopies counts the pins whose last copies are on lost peers, if it is
// time to.
func (c *Duties) LookForLastCopies(ctx context.Context) {
	of, l := c.lostHolders(), &c.last
	if slices.Equal(of, l.of) && time.Now().Before(l.again) {
		return
	}
	begun := time.Now()
	pins, some, at := 0, []api.Cid(nil), map[peer.ID]bool{}
	if len(of) > 0 {
		for pin, err := range c.statuses.LastCopies(ctx, of) {
			if err != nil {
				if ctx.Err() == nil {
					c.logger.Error("last copies of pins not counted", "err", err)
				}
				l.of, l.again = of, time.Now().Add(lastInterval)
				return // what was known still counts
			}
			if pins++; len(some) < problemsKept {
				some = append(some, pin.Cid)
			}
			for _, id := range of {
				at[id] = at[id] || c.peers.MayHave(id, pin)
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.of, l.again = of, time.Now().Add(max(lastInterval, lastShare*time.Since(begun)))
	l.pins, l.some, l.at = pins, some, slices.DeleteFunc(slices.Clone(of), func(id peer.ID) bool { return !at[id] })
}

// lostHolders are the peers that may have pins and were away for longer than a short
// grace period, or were removed, in the order of their IDs.
func (c *Duties) lostHolders() []peer.ID {
	members := c.peers.Members()
	var lost []peer.ID
	for _, view := range c.monitor.View() {
		if view.State.Lost() && time.Since(view.Since) >= c.cfg.BelowMinGrace && slices.Contains(members, view.Report.Peer) {
			lost = append(lost, view.Report.Peer)
		}
	}
	for id, pins := range c.state.Stats().Peers {
		if pins > 0 && !slices.Contains(members, id) && !c.seats.LeftNothing(id) {
			lost = append(lost, id)
		}
	}
	slices.Sort(lost)
	return lost
}

// forget is called when the term ends.
func (l *lastCopies) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.of, l.again, l.pins, l.some, l.at = nil, time.Time{}, 0, nil, nil
}

// condition tells of the last copies, if there are any.
func (c *Duties) lastCondition() []api.Condition {
	l := &c.last
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pins == 0 {
		return nil
	}
	var some, holders []string
	for _, id := range l.some {
		some = append(some, id.String())
	}
	members := c.peers.Members()
	for _, id := range l.at[:min(len(l.at), problemsKept)] {
		name := c.peers.Called(id)
		if !slices.Contains(members, id) {
			name += ", which was removed"
		}
		holders = append(holders, name)
	}
	return []api.Condition{{Name: api.AlertLastCopy, Message: fmt.Sprintf(
		"pins that no live peer has whole: %d (%s%s). What there was of them is on %s%s. Start it again with its folder, on another machine if need be, and leave it running until others have them; if it cannot run, docs/deployment.md says under \"Rescue the blocks of a dead peer\" what to do. If they are lost for good, add the content again or unpin them",
		l.pins, strings.Join(some, ", "), more(l.pins-len(some)), strings.Join(holders, "; "), more(len(l.at)-len(holders)))}}
}
