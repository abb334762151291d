package leading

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
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	balanceParallel = 64
	// movesPerRound is how many pins move before the peers' usage is read again.
	balanceLook = 4096
	// maxIdleRounds is how many consecutive rounds without a move end a rebalance.
	balanceTries = 5
	// LowPriority is added to mover.Task.Live for pins that are not at risk, so that they move last.
	calm = 1000
	// autoInterval is how often the need for an automatic rebalance is checked. None starts within
	// autoCooldown of the end of the last one.
	autoPause, autoRest = 5 * time.Minute, time.Hour
)

// source carries out a rebalance during one leadership term. The target of each overfull peer is in
// the log and the allocations are in the pinset, so the next leader resumes the work and no pin
// moves twice.
type balancing struct {
	c     rebalancer
	looks looks
	order time.Time // start time of the order last seen
	again time.Time
	pause time.Duration
	tries int  // consecutive rounds without a move
	waits bool // an overfull peer cannot give up pins now
}

func newBalancing(c *Duties) *balancing {
	return &balancing{c: rebalancer{c}, looks: looks{ask: c.statuses.StatusOf}, pause: drainPause}
}

// Due returns the pins to move off overfull peers.
func (b *balancing) Due() *mover.Work {
	order := b.c.state.Rebalance()
	if !order.Since.Equal(b.order) {
		b.order, b.again, b.pause, b.tries = order.Since, time.Time{}, drainPause, 0
	}
	if time.Now().Before(b.again) || b.c.peers.Paused() {
		return nil
	}
	if _, undecided := b.c.pins.Look(nil); undecided {
		return nil
	}
	if !order.Running() {
		b.again = time.Now().Add(autoPause)
		b.c.balances.note(nil, nil, "")
		return b.begin(order)
	}
	moved, found := b.c.balanced.Picture().Moved, 0
	balance := &sharedBalance{balance: allocator.NewBalance(b.c.pins.Peers(nil))}
	for _, share := range order.Shares {
		balance.balance.GivesOnly(share.Peer)
	}
	return &mover.Work{Why: "overfull peers", AtOnce: balanceParallel, Totals: &b.c.balanced,
		Stands: func() bool {
			now := b.c.state.Rebalance()
			return now.Running() && now.Since.Equal(order.Since) && !b.c.peers.Paused()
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
			return b.c.handOver(ctx, &b.looks, func() (api.Pin, []peer.ID, error) { return b.share(ctx, order, balance, task, spend) }, func(api.GlobalPinInfo) {})
		},
		Done: func(failed int) { b.tried(order, found, failed, b.c.balanced.Picture().Moved > moved) }}
}

// autoStart returns work that starts a rebalance, if the imbalance exceeds Threshold.
func (b *balancing) begin(last api.RebalanceOrder) *mover.Work {
	if b.c.cfg.RebalanceAbove == 0 || b.c.peers.Now().Sub(last.Ended) < autoRest ||
		allocator.NewBalance(b.c.pins.Peers(nil)).Imbalance() <= b.c.cfg.RebalanceAbove {
		return nil
	}
	return &mover.Work{Why: "automatic rebalance", AtOnce: 1, Totals: &mover.Totals{}, Stands: func() bool { return true }, Done: func(int) {},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] {
			if out, err := b.c.Rebalance(ctx, api.RebalanceRequest{Begin: true}); err != nil {
				b.c.logger.Warn("cannot start automatic rebalance", "err", err)
			} else if out.Note != "" {
				b.c.logger.Info("automatic rebalance skipped", "why", out.Note)
			}
			return func(func(mover.Task, error) bool) {}
		}}
}

// tasks returns the pins to move in the next round.
func (b *balancing) tasks(ctx context.Context, order api.RebalanceOrder, balance *sharedBalance) ([]mover.Task, error) {
	var tasks []mover.Task
	var failed error
	left, waits := uint64(0), ""
	for _, share := range order.Shares {
		if !b.c.peers.Rests(share.Peer).Until.IsZero() || b.c.peers.Draining(share.Peer) {
			waits = b.c.peers.Called(share.Peer) + " is in maintenance or is being drained"
			continue
		}
		s, err := b.c.take(ctx, share.Peer, order)
		if err != nil {
			failed = err // continue with the other peers
			waits = b.c.peers.Called(share.Peer) + " did not list its pins: " + err.Error()
			continue
		}
		balance.holds(share.Peer, s.total)
		toGo := s.total - min(s.total, share.Bytes)
		left += toGo + s.leaving
		err = b.c.offered(ctx, share.Peer, order, s, toGo, func(pin api.Pin, bytes uint64) (gone, more bool) {
			tasks = append(tasks, mover.Task{Pin: pin, Live: calm + len(pin.Allocations), Bytes: bytes})
			return true, len(tasks) < balanceLook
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
	b.waits = waits != ""
	b.c.balances.note(&pins, &left, waits)
	return tasks, failed
}

// finishRound schedules the next round. It ends the rebalance if no pin is left to move or none can be
// placed.
func (b *balancing) tried(order api.RebalanceOrder, found, failed int, moved bool) {
	switch {
	case found == 0 && failed == 0 && !b.waits:
		b.end(order, "the peers are balanced")
	case moved:
		b.again, b.pause, b.tries = time.Now().Add(drainPause), drainPause, 0
	case b.waits:
		b.again = time.Now().Add(drainRetry)
	default:
		if b.tries++; b.tries >= balanceTries {
			b.end(order, "no emptier peer can take the remaining pins")
			return
		}
		b.again, b.pause = time.Now().Add(b.pause), min(4*b.pause, drainRetryMost)
	}
}

func (b *balancing) end(order api.RebalanceOrder, why string) {
	b.tries, b.pause, b.again = 0, drainPause, time.Now().Add(drainPause)
	ctx, cancel := context.WithTimeout(context.Background(), drainRetry)
	defer cancel()
	if err := b.c.end(ctx, order, why); err != nil {
		b.c.logger.Warn("cannot record the end of the rebalance; will retry", "err", err)
	}
}

// addHolder allocates a pin to an emptier peer, unless that was done earlier. It returns the pin
// and the overfull holder to release.
func (b *balancing) share(ctx context.Context, order api.RebalanceOrder, balance *sharedBalance, task mover.Task, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	var from peer.ID
	result, err := b.c.pins.Decide(ctx, task.Pin.Cid, func(context.Context) (agreement.Command, error) {
		pin, exists, err := b.c.state.Get(task.Pin.Cid.Cid)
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
		to, found := balance.give(wishesOf(pin), from, task.Bytes)
		if !found {
			return nil, api.Errorf(api.CodeNotEnoughPeers, "no emptier peer can take %s from %s", pin.Cid, from)
		}
		pin.Allocations = append(slices.Clone(pin.Allocations), to)
		return state.PinCommand{Pin: pin, Expect: pin.Revision, RequestID: agreement.NewRequestID(), At: b.c.wall()}, nil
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
type sharedBalance struct {
	mu      sync.Mutex
	balance *allocator.Balance
}

func (s *sharedBalance) give(r allocator.Request, from peer.ID, bytes uint64) (peer.ID, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.balance.Give(r, from, bytes)
}

func (s *sharedBalance) holds(id peer.ID, bytes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.balance.Holds(id, bytes)
}

// progress is the remaining work as of the last round. pins and bytes are nil before the first.
type balances struct {
	mu          sync.Mutex
	pins, bytes *uint64
	waits       string
}

func (b *balances) note(pins, bytes *uint64, waits string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pins, b.bytes, b.waits = pins, bytes, waits
}

func (b *balances) left() (pins, bytes *uint64, waits string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pins, b.bytes, b.waits
}
