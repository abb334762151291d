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
	// balanceLook is how many pins move before it is looked anew how full the peers are.
	balanceLook = 4096
	// balanceTries is how often nothing could move before a rebalance ends.
	balanceTries = 5
	// calm is added to the live copies of pins that are in no danger: all others go first.
	calm = 1000
	// autoPause is between two looks whether a rebalance is due by itself, and autoRest is
	// how long after the last one none is.
	autoPause, autoRest = 5 * time.Minute, time.Hour
)

// balancing makes the peers equally full when an operator, or his settings, wish it. What
// each peer that is too full shall keep stands in the log, and who holds what in the
// pinset: so the next leader goes on where the last one fell, and no pin moves twice. See
// docs/internals/decisions/rebalance.md.
type balancing struct {
	c     rebalancer
	looks looks
	order time.Time // when the one of the last look began
	again time.Time
	pause time.Duration
	tries int  // in a row in which nothing could move
	waits bool // for a peer that is too full, and cannot give now
}

func newBalancing(c *Duties) *balancing {
	return &balancing{c: rebalancer{c}, looks: looks{ask: c.statuses.StatusOf}, pause: drainPause}
}

// Due is the pins of peers that are too full.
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
	return &mover.Work{Why: "peers that are too full", AtOnce: balanceParallel, Totals: &b.c.balanced,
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

// begin begins a rebalance by itself if the settings want that, and one is due.
func (b *balancing) begin(last api.RebalanceOrder) *mover.Work {
	if b.c.cfg.RebalanceAbove == 0 || b.c.peers.Now().Sub(last.Ended) < autoRest ||
		allocator.NewBalance(b.c.pins.Peers(nil)).Imbalance() <= b.c.cfg.RebalanceAbove {
		return nil
	}
	return &mover.Work{Why: "a rebalance that is due", AtOnce: 1, Totals: &mover.Totals{}, Stands: func() bool { return true }, Done: func(int) {},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] {
			if out, err := b.c.Rebalance(ctx, api.RebalanceRequest{Begin: true}); err != nil {
				b.c.logger.Warn("rebalance not begun", "err", err)
			} else if out.Note != "" {
				b.c.logger.Info("no rebalance", "why", out.Note)
			}
			return func(func(mover.Task, error) bool) {}
		}}
}

// tasks are the next pins that move.
func (b *balancing) tasks(ctx context.Context, order api.RebalanceOrder, balance *sharedBalance) ([]mover.Task, error) {
	var tasks []mover.Task
	var failed error
	left, waits := uint64(0), ""
	for _, share := range order.Shares {
		if !b.c.peers.Rests(share.Peer).Until.IsZero() || b.c.peers.Draining(share.Peer) {
			waits = b.c.peers.Called(share.Peer) + " is in maintenance, or is being drained"
			continue
		}
		s, err := b.c.take(ctx, share.Peer, order)
		if err != nil {
			failed = err // others may give meanwhile
			waits = b.c.peers.Called(share.Peer) + " does not say what it has: " + err.Error()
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
	if size > 0 && size < left { // the rest is of such pins, too
		pins = uint64(float64(pins) * float64(left) / float64(size))
	}
	b.waits = waits != ""
	b.c.balances.note(&pins, &left, waits)
	return tasks, failed
}

// tried notes how a look went: whether pins were found, and whether some could move. When
// there are none left, or none finds a place, the rebalance ends.
func (b *balancing) tried(order api.RebalanceOrder, found, failed int, moved bool) {
	switch {
	case found == 0 && failed == 0 && !b.waits:
		b.end(order, "the peers are equally full")
	case moved:
		b.again, b.pause, b.tries = time.Now().Add(drainPause), drainPause, 0
	case b.waits:
		b.again = time.Now().Add(drainRetry)
	default:
		if b.tries++; b.tries >= balanceTries {
			b.end(order, "the other pins find no emptier peer")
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
		b.c.logger.Warn("the end of a rebalance is not written yet", "err", err)
	}
}

// share gives a pin another holder beside the one that is too full, unless it has one
// already, and returns it with the holder that it shall leave.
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
			return nil, agreement.ErrNothingToDo // it is on its way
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

// sharedBalance is a balance for several moves at once.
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

// balances are what this peer knows, while it leads, of a rebalance.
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

// left is what the last look found; nil: there was none.
func (b *balances) left() (pins, bytes *uint64, waits string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pins, b.bytes, b.waits
}
