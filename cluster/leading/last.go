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
	lastCopyInterval = 5 * time.Second // minimum delay between two counts
	idleFactor       = 10              // a slow scan is followed by a pause this many times as long
)

// lastCopies is the leader's count of pins that are complete on no live peer but may be on a lost
// one. Repair keeps the lost holder allocated, so every new leader can count them again.
type lastCopies struct {
	mu        sync.Mutex
	lost      []peer.ID // the lost peers at the last count
	nextCount time.Time
	pins      int
	examples  []api.Cid
	holders   []peer.ID // lost peers that may have the pins, sorted by ID
}

// CountLastCopies counts the pins whose last copies are on lost peers, unless the count is recent.
func (c *Duties) LookForLastCopies(ctx context.Context) {
	of, l := c.lostHolders(), &c.last
	if slices.Equal(of, l.lost) && time.Now().Before(l.nextCount) {
		return
	}
	start := time.Now()
	pins, examples, at := 0, []api.Cid(nil), map[peer.ID]bool{}
	if len(of) > 0 {
		for pin, err := range c.statuses.LastCopies(ctx, of) {
			if err != nil {
				if ctx.Err() == nil {
					c.logger.Error("cannot count the pins whose last copy is on a lost peer", "err", err)
				}
				l.lost, l.nextCount = of, time.Now().Add(lastCopyInterval)
				return // keep the previous count
			}
			if pins++; len(examples) < problemsKept {
				examples = append(examples, pin.Cid)
			}
			for _, id := range of {
				at[id] = at[id] || c.peers.MayHave(id, pin)
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lost, l.nextCount = of, time.Now().Add(max(lastCopyInterval, idleFactor*time.Since(start)))
	l.pins, l.examples, l.holders = pins, examples, slices.DeleteFunc(slices.Clone(of), func(id peer.ID) bool { return !at[id] })
}

// lostHolders returns, sorted by ID, the members that have been down for BelowMinGrace and the
// removed peers that may still have pins.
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

func (l *lastCopies) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lost, l.nextCount, l.pins, l.examples, l.holders = nil, time.Time{}, 0, nil, nil
}

// LastCopyConditions returns the last-copy alert, if it applies.
func (c *Duties) LastCopyConditions() []api.Condition {
	l := &c.last
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pins == 0 {
		return nil
	}
	var examples, holders []string
	for _, id := range l.examples {
		examples = append(examples, id.String())
	}
	members := c.peers.Members()
	for _, id := range l.holders[:min(len(l.holders), problemsKept)] {
		name := c.peers.Called(id)
		if !slices.Contains(members, id) {
			name += ", which was removed"
		}
		holders = append(holders, name)
	}
	return []api.Condition{{Name: api.AlertLastCopy, Message: fmt.Sprintf(
		"pins with no complete copy on a live peer: %d (%s%s). Their data was on %s%s. "+
			"Start that peer with its data directory, on another machine if necessary, and leave it running until others have them; "+
			"if it cannot run, see docs/operations/recovery.md. If the data is permanently lost, add the content again or unpin them",
		l.pins, strings.Join(examples, ", "), more(l.pins-len(examples)), strings.Join(holders, "; "), more(len(l.holders)-len(holders)))}}
}
