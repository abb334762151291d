package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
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
	err       error // of the last count
	pins      int
	examples  []api.Cid
	holders   []peer.ID // lost peers that may have the pins, sorted by ID
}

// CountLastCopies counts the pins whose last copies are on lost peers, unless the count is recent.
func (r *Repairer) CountLastCopies(ctx context.Context) {
	of, l := r.lostHolders(), &r.lastCopies
	if slices.Equal(of, l.lost) && time.Now().Before(l.nextCount) {
		return
	}
	start := time.Now()
	l.err = nil
	pins, examples, at := 0, []api.Cid(nil), map[peer.ID]bool{}
	if len(of) > 0 {
		counted := owner.Set{}
		for pin, err := range r.Statuses.LastCopies(ctx, of) {
			if err != nil {
				if ctx.Err() == nil {
					r.Logger.Error("cannot count the pins whose last copy is on a lost peer", "err", err)
				}
				l.lost, l.nextCount, l.err = of, time.Now().Add(lastCopyInterval), err
				return // keep the previous count
			}
			if counted.Add(pin) {
				if pins++; len(examples) < relocate.MaxExamples {
					examples = append(examples, owner.Of(r.State, pin).Cid)
				}
			}
			for _, id := range of {
				at[id] = at[id] || r.Peers.MayHave(id, pin)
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
func (r *Repairer) lostHolders() []peer.ID {
	members := r.Peers.Members()
	var lost []peer.ID
	for _, view := range r.Monitor.View() {
		if view.State.Lost() && time.Since(view.Since) >= r.Limits.Current().BelowMinGrace && slices.Contains(members, view.Report.Peer) {
			lost = append(lost, view.Report.Peer)
		}
	}
	for id, pins := range r.State.Stats().Peers {
		if pins > 0 && !slices.Contains(members, id) && !r.Seats.LeftNothing(id) {
			lost = append(lost, id)
		}
	}
	slices.Sort(lost)
	return lost
}

// LastCopyConditions returns an alert if some pins have no complete copy except perhaps on lost peers.
func (r *Repairer) LastCopyConditions() []api.Condition {
	l := &r.lastCopies
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pins == 0 {
		return nil
	}
	var holders []string
	examples := api.NewCidList(l.examples...)
	members := r.Peers.Members()
	for _, id := range l.holders[:min(len(l.holders), relocate.MaxExamples)] {
		name := r.Peers.Called(id)
		if !slices.Contains(members, id) {
			name += ", which was removed"
		}
		holders = append(holders, name)
	}
	return alerts.Raise(api.Condition{Name: api.AlertLastCopy, Count: uint64(l.pins), Cids: examples, Detail: fmt.Sprintf(
		"pins with no complete copy on a live peer: %d (%s%s). Their data was on %s%s",
		l.pins, examples, relocate.AndMore(l.pins-len(l.examples)),
		strings.Join(holders, "; "), relocate.AndMore(len(l.holders)-len(holders)))})
}

// WatchLastCopies updates the alert for pins whose only complete copies are on lost peers, until ctx ends.
func (r *Repairer) WatchLastCopies(ctx context.Context) {
	defer r.lastCopies.forget()
	worker.Every(ctx, time.Second, func(ctx context.Context) error {
		r.CountLastCopies(ctx)
		return r.lastCopies.err
	})
}

func (l *lastCopies) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lost, l.nextCount, l.pins, l.examples, l.holders = nil, time.Time{}, 0, nil, nil
}
