package rebalance

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

const (
	maxParallel = 64
	// movesPerRound is how many pins move before the peers' usage is read again.
	movesPerRound = 4096
	// maxIdleRounds is how many consecutive rounds without a move end a rebalance.
	maxIdleRounds = 5
	// autoInterval is how often the need for an automatic rebalance is checked. None starts within
	// autoCooldown of the end of the last one.
	autoInterval, autoCooldown = 5 * time.Minute, time.Hour
)

// source carries out a rebalance during one leadership term. The target of each overfull peer is in
// the log and the allocations are in the pinset, so the next leader resumes the work and no pin
// moves twice.
type source struct {
	*Rebalancer
	orderSince time.Time // start time, and so the ID, of the rebalance last seen
	nextRound  time.Time
	retryDelay time.Duration
	idleRounds int  // consecutive rounds without a move
	blocked    bool // an overfull peer cannot give up pins now

	lastEnd, lastEndSeen time.Time // the stored end of the last rebalance, and when this term first read it
}

// Due returns the pins to move off overfull peers.
func (src *source) Due() *mover.Work {
	order := src.State.Rebalance()
	if !order.Since.Equal(src.orderSince) {
		src.orderSince, src.nextRound, src.retryDelay, src.idleRounds = order.Since, time.Time{}, relocate.RoundPause, 0
	}
	if time.Now().Before(src.nextRound) || src.Peers.Paused() {
		return nil
	}
	if _, undecided := src.Pins.Look(nil); undecided {
		return nil
	}
	if !order.Running() {
		src.nextRound = time.Now().Add(autoInterval)
		src.Progress.set(nil, nil, "")
		return src.autoStart(order)
	}
	moved, found := src.Totals.Picture().Moved, 0
	balance := &lockedBalance{balance: allocator.NewBalance(src.Pins.Peers(nil))}
	for _, share := range order.Shares {
		balance.balance.GivesOnly(share.Peer)
	}
	return &mover.Work{Why: "overfull peers", AtOnce: maxParallel, Totals: &src.Totals,
		Stands: func() bool {
			now := src.State.Rebalance()
			return now.Running() && now.Since.Equal(order.Since) && !src.Peers.Paused()
		},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] {
			return func(yield func(mover.Task, error) bool) {
				tasks, err := src.tasks(ctx, order, balance)
				found = len(tasks)
				for _, task := range tasks {
					if !yield(task, nil) {
						return
					}
				}
				if err != nil {
					yield(mover.Task{}, err)
				}
			}
		},
		Move: func(ctx context.Context, task mover.Task, spend func(uint64)) error {
			return src.Relocator.HandOver(ctx,
				func() (api.Pin, []peer.ID, error) { return src.addHolder(ctx, order, balance, task, spend) }, nil)
		},
		Done: func(failed int) { src.finishRound(order, found, failed, src.Totals.Picture().Moved > moved) }}
}

// coolingDown reports whether the last rebalance has ended recently. A wrong clock may have dated it in the future.
func (src *source) coolingDown(ended time.Time) bool {
	if !ended.Equal(src.lastEnd) {
		src.lastEnd, src.lastEndSeen = ended, time.Now()
	}
	return max(src.Peers.Now().Sub(ended), time.Since(src.lastEndSeen)) < autoCooldown
}

// autoStart returns work that starts a rebalance, if the imbalance exceeds Threshold.
func (src *source) autoStart(last api.RebalanceOrder) *mover.Work {
	if src.Threshold == 0 || src.coolingDown(last.Ended) || allocator.NewBalance(src.Pins.Peers(nil)).Imbalance() <= src.Threshold {
		return nil
	}
	return &mover.Work{Why: "automatic rebalance", AtOnce: 1, Totals: &mover.Totals{},
		Stands: func() bool { return true }, Done: func(int) {},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] {
			if out, err := src.Rebalance(ctx, api.RebalanceRequest{Begin: true}); err != nil {
				src.Logger.Warn("cannot start automatic rebalance", "err", err)
			} else if out.Note != "" {
				src.Logger.Info("automatic rebalance skipped", "why", out.Note)
			}
			return func(func(mover.Task, error) bool) {}
		}}
}

// tasks returns the pins to move in the next round.
func (src *source) tasks(ctx context.Context, order api.RebalanceOrder, balance *lockedBalance) ([]mover.Task, error) {
	var tasks []mover.Task
	var failed error
	left, waits := uint64(0), ""
	for _, share := range order.Shares {
		if !src.Peers.Rests(share.Peer).Until.IsZero() || src.Peers.Draining(share.Peer) {
			waits = src.Peers.Called(share.Peer) + " is in maintenance or is being drained"
			continue
		}
		s, err := src.readSizes(ctx, share.Peer, order)
		if err != nil {
			failed = err // continue with the other peers
			waits = src.Peers.Called(share.Peer) + " did not list its pins: " + err.Error()
			continue
		}
		balance.setUsed(share.Peer, s.total)
		toGo := s.total - min(s.total, share.Bytes)
		if left += toGo + s.leaving; toGo > 0 && s.held {
			waits = "pins of " + src.Peers.Called(share.Peer) + " are being repaired or drained"
		}
		err = src.forEachMovable(ctx, share.Peer, order, s, toGo, func(pin api.Pin, bytes uint64) (gone, more bool) {
			// A stripe excludes many peers. Its shards must not use up the share in every round without moving.
			if layout.Of(pin).SettledInStripe() && !balance.canGive(src.allocationRequest(pin), share.Peer, bytes) {
				return false, true
			}
			tasks = append(tasks, mover.Task{Pin: pin, Live: relocate.LowPriority + len(pin.Allocations), Bytes: bytes})
			return true, len(tasks) < movesPerRound
		})
		failed = errors.Join(failed, err)
	}
	size := uint64(0)
	for _, task := range tasks {
		size += task.Bytes
	}
	pins := uint64(len(tasks))
	if size > 0 && size < left { // extrapolate from the mean size of these pins
		pins = uint64(float64(pins) * float64(left) / float64(size))
	}
	src.blocked = waits != ""
	src.Progress.set(&pins, &left, waits)
	return tasks, failed
}

// finishRound schedules the next round. It ends the rebalance if no pin is left to move or none can be
// placed.
func (src *source) finishRound(order api.RebalanceOrder, found, failed int, moved bool) {
	switch {
	case found == 0 && failed == 0 && !src.blocked:
		src.finish(order, "the peers are balanced")
	case moved:
		src.nextRound, src.retryDelay, src.idleRounds = time.Now().Add(relocate.RoundPause), relocate.RoundPause, 0
	case src.blocked:
		src.nextRound = time.Now().Add(relocate.RetryDelay)
	default:
		if src.idleRounds++; src.idleRounds >= maxIdleRounds {
			src.finish(order, "no emptier peer can take the remaining pins")
			return
		}
		src.nextRound, src.retryDelay = time.Now().Add(src.retryDelay), min(4*src.retryDelay, relocate.MaxRetryDelay)
	}
}

func (src *source) finish(order api.RebalanceOrder, why string) {
	src.idleRounds, src.retryDelay, src.nextRound = 0, relocate.RoundPause, time.Now().Add(relocate.RoundPause)
	ctx, cancel := context.WithTimeout(context.Background(), relocate.RetryDelay)
	defer cancel()
	if err := src.end(ctx, order, why); err != nil {
		src.Logger.Warn("cannot record the end of the rebalance; will retry", "err", err)
	}
}

// addHolder allocates a pin to an emptier peer, unless that was done earlier. It returns the pin
// and the holders to release.
func (src *source) addHolder(ctx context.Context, order api.RebalanceOrder, balance *lockedBalance,
	task mover.Task, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	var from peer.ID
	result, err := src.Relocator.Update(ctx, task.Pin.Cid, func(_ context.Context, pin api.Pin, exists bool) (agreement.Command, error) {
		giver, gives := order.Gives(pin.Cid, pin.Allocations)
		if current = (api.Pin{}); !exists || pin.IsEverywhere() || !gives || len(pin.Allocations) < pin.ReplicationFactorMax {
			return nil, agreement.ErrNothingToDo
		}
		if current, from = pin, giver; len(pin.Allocations) > pin.ReplicationFactorMax {
			return nil, agreement.ErrNothingToDo // the move is already in progress
		}
		cancelled := len(task.Pin.Allocations) > task.Pin.ReplicationFactorMax // the round has not planned a new move
		if cancelled || !src.State.Rebalance().Running() {                     // the mover notices the end only later
			current = api.Pin{}
			return nil, agreement.ErrNothingToDo
		}
		to, found := balance.give(src.allocationRequest(pin), from, task.Bytes)
		if !found {
			return nil, api.Errorf(api.CodeNotEnoughPeers, "no emptier peer can take %s from %s", pin.Cid, from)
		}
		pin.Allocations = append(slices.Clone(pin.Allocations), to)
		return src.Relocator.PinCommand(pin, pin.Revision), nil
	})
	switch {
	case err == nil:
		spend(task.Bytes)
		current = result.Pin
	case !errors.Is(err, agreement.ErrNothingToDo) || !current.Cid.Defined():
		return api.Pin{}, nil, err
	}
	leaving, err := src.toRelease(current, from)
	return current, leaving, err
}

// toRelease returns the overfull holder, unless the pin would then be spread worse. That happens if its extra holder
// is a replacement from an outage, which is then released instead.
func (src *source) toRelease(pin api.Pin, overfull peer.ID) ([]peer.ID, error) {
	if src.isBeingReplaced(pin) {
		return nil, agreement.ErrNothingToDo
	}
	kept, err := src.Relocator.BestSpread(src.Peers, pin, append(relocate.Without(pin.Allocations, []peer.ID{overfull}), overfull))
	if err != nil || slices.Contains(kept, overfull) {
		return relocate.Without(pin.Allocations, kept), err
	}
	return []peer.ID{overfull}, nil
}

// lockedBalance is an allocator.Balance that is safe for concurrent use.
type lockedBalance struct {
	mu      sync.Mutex
	balance *allocator.Balance
}

func (s *lockedBalance) give(r allocator.Request, from peer.ID, bytes uint64) (peer.ID, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.balance.Give(r, from, bytes)
}

func (s *lockedBalance) canGive(r allocator.Request, from peer.ID, bytes uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, found := s.balance.Destination(r, from, bytes)
	return found
}

func (s *lockedBalance) setUsed(id peer.ID, bytes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.balance.Holds(id, bytes)
}

// Progress is the remaining work as of the last round. pins and bytes are nil before the first.
type Progress struct {
	mu          sync.Mutex
	pins, bytes *uint64
	blocked     string
}

func (p *Progress) set(pins, bytes *uint64, waits string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pins, p.bytes, p.blocked = pins, bytes, waits
}

// Get returns the remaining pins and bytes, and what blocks them.
func (p *Progress) Get() (pins, bytes *uint64, waits string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pins, p.bytes, p.blocked
}
