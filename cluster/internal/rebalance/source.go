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
	poller     *relocate.Poller
	orderSince time.Time // start time of the order last seen
	nextRound  time.Time
	retryDelay time.Duration
	idleRounds int  // consecutive rounds without a move
	blocked    bool // an overfull peer cannot give up pins now
}

// Due returns the pins to move off overfull peers.
func (b *source) Due() *mover.Work {
	order := b.State.Rebalance()
	if !order.Since.Equal(b.orderSince) {
		b.orderSince, b.nextRound, b.retryDelay, b.idleRounds = order.Since, time.Time{}, relocate.RoundPause, 0
	}
	if time.Now().Before(b.nextRound) || b.Peers.Paused() {
		return nil
	}
	if _, undecided := b.Pins.Look(nil); undecided {
		return nil
	}
	if !order.Running() {
		b.nextRound = time.Now().Add(autoInterval)
		b.Progress.set(nil, nil, "")
		return b.autoStart(order)
	}
	moved, found := b.Totals.Picture().Moved, 0
	balance := &lockedBalance{balance: allocator.NewBalance(b.Pins.Peers(nil))}
	for _, share := range order.Shares {
		balance.balance.GivesOnly(share.Peer)
	}
	return &mover.Work{Why: "overfull peers", AtOnce: maxParallel, Totals: &b.Totals,
		Stands: func() bool {
			now := b.State.Rebalance()
			return now.Running() && now.Since.Equal(order.Since) && !b.Peers.Paused()
		},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] {
			return func(yield func(mover.Task, error) bool) {
				tasks, err := b.tasks(ctx, order, balance)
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
			return b.Relocator.HandOver(ctx, b.poller, func() (api.Pin, []peer.ID, error) { return b.addHolder(ctx, order, balance, task, spend) }, func(api.GlobalPinInfo) {})
		},
		Done: func(failed int) { b.finishRound(order, found, failed, b.Totals.Picture().Moved > moved) }}
}

// autoStart returns work that starts a rebalance, if the imbalance exceeds Threshold.
func (b *source) autoStart(last api.RebalanceOrder) *mover.Work {
	if b.Threshold == 0 || b.Peers.Now().Sub(last.Ended) < autoCooldown ||
		allocator.NewBalance(b.Pins.Peers(nil)).Imbalance() <= b.Threshold {
		return nil
	}
	return &mover.Work{Why: "automatic rebalance", AtOnce: 1, Totals: &mover.Totals{}, Stands: func() bool { return true }, Done: func(int) {},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] {
			if out, err := b.Rebalance(ctx, api.RebalanceRequest{Begin: true}); err != nil {
				b.Logger.Warn("cannot start automatic rebalance", "err", err)
			} else if out.Note != "" {
				b.Logger.Info("automatic rebalance skipped", "why", out.Note)
			}
			return func(func(mover.Task, error) bool) {}
		}}
}

// tasks returns the pins to move in the next round.
func (b *source) tasks(ctx context.Context, order api.RebalanceOrder, balance *lockedBalance) ([]mover.Task, error) {
	var tasks []mover.Task
	var failed error
	left, waits := uint64(0), ""
	for _, share := range order.Shares {
		if !b.Peers.Rests(share.Peer).Until.IsZero() || b.Peers.Draining(share.Peer) {
			waits = b.Peers.Called(share.Peer) + " is in maintenance or is being drained"
			continue
		}
		s, err := b.readSizes(ctx, share.Peer, order)
		if err != nil {
			failed = err // continue with the other peers
			waits = b.Peers.Called(share.Peer) + " did not list its pins: " + err.Error()
			continue
		}
		balance.setUsed(share.Peer, s.total)
		toGo := s.total - min(s.total, share.Bytes)
		left += toGo + s.leaving
		err = b.forEachMovable(ctx, share.Peer, order, s, toGo, func(pin api.Pin, bytes uint64) (gone, more bool) {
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
	b.blocked = waits != ""
	b.Progress.set(&pins, &left, waits)
	return tasks, failed
}

// finishRound schedules the next round. It ends the rebalance if no pin is left to move or none can be
// placed.
func (b *source) finishRound(order api.RebalanceOrder, found, failed int, moved bool) {
	switch {
	case found == 0 && failed == 0 && !b.blocked:
		b.finish(order, "the peers are balanced")
	case moved:
		b.nextRound, b.retryDelay, b.idleRounds = time.Now().Add(relocate.RoundPause), relocate.RoundPause, 0
	case b.blocked:
		b.nextRound = time.Now().Add(relocate.RetryDelay)
	default:
		if b.idleRounds++; b.idleRounds >= maxIdleRounds {
			b.finish(order, "no emptier peer can take the remaining pins")
			return
		}
		b.nextRound, b.retryDelay = time.Now().Add(b.retryDelay), min(4*b.retryDelay, relocate.MaxRetryDelay)
	}
}

func (b *source) finish(order api.RebalanceOrder, why string) {
	b.idleRounds, b.retryDelay, b.nextRound = 0, relocate.RoundPause, time.Now().Add(relocate.RoundPause)
	ctx, cancel := context.WithTimeout(context.Background(), relocate.RetryDelay)
	defer cancel()
	if err := b.end(ctx, order, why); err != nil {
		b.Logger.Warn("cannot record the end of the rebalance; will retry", "err", err)
	}
}

// addHolder allocates a pin to an emptier peer, unless that was done earlier. It returns the pin
// and the overfull holder to release.
func (b *source) addHolder(ctx context.Context, order api.RebalanceOrder, balance *lockedBalance, task mover.Task, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	var from peer.ID
	result, err := b.Pins.Decide(ctx, task.Pin.Cid, func(context.Context) (agreement.Command, error) {
		pin, exists, err := b.State.Get(task.Pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		giver, gives := order.Gives(pin.Cid, pin.Allocations)
		if current = (api.Pin{}); !exists || pin.IsEverywhere() || !gives || len(pin.Allocations) < pin.ReplicationFactorMax {
			return nil, agreement.ErrNothingToDo
		}
		if current, from = pin, giver; len(pin.Allocations) > pin.ReplicationFactorMax {
			return nil, agreement.ErrNothingToDo // the move is already in progress
		}
		to, found := balance.give(allocationRequest(pin), from, task.Bytes)
		if !found {
			return nil, api.Errorf(api.CodeNotEnoughPeers, "no emptier peer can take %s from %s", pin.Cid, from)
		}
		pin.Allocations = append(slices.Clone(pin.Allocations), to)
		return b.Relocator.PinCommand(pin, pin.Revision), nil
	})
	switch {
	case err == nil:
		spend(task.Bytes)
		current = result.Pin
	case !errors.Is(err, agreement.ErrNothingToDo) || !current.Cid.Defined():
		return api.Pin{}, nil, err
	}
	return current, []peer.ID{from}, nil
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

func (b *Progress) set(pins, bytes *uint64, waits string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pins, b.bytes, b.blocked = pins, bytes, waits
}

// Get returns the remaining pins and bytes, and what blocks them.
func (b *Progress) Get() (pins, bytes *uint64, waits string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pins, b.bytes, b.blocked
}
