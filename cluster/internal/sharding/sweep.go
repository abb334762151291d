package sharding

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/state"
)

// leaseTimeout is how long the shards of an add stay after the leader last heard from its peer.
const leaseTimeout = 5 * time.Minute

// renewals has the time at which each lease was last renewed. Only the existence of a lease is in the log, so
// no clock is compared, and a new leader starts to count again.
type renewals struct {
	mu   sync.Mutex
	last map[string]time.Time
}

func (r *renewals) renew(layout string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.last[layout]; known {
		r.last[layout] = time.Now()
	}
}

// keepOnly sets the leases that exist, and returns those that have expired.
func (r *renewals) keepOnly(layouts []string) (expired []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := map[string]time.Time{}
	for _, layout := range layouts {
		if last[layout] = cmp.Or(r.last[layout], time.Now()); time.Since(last[layout]) >= leaseTimeout {
			expired = append(expired, layout)
		}
	}
	r.last = last
	return expired
}

func leaseKey(layout string) state.RecordKey {
	return state.RecordKey{Kind: state.ShardLeaseKind, Name: layout}
}

func (l *Leader) lease(ctx context.Context, req ops.LeaseRequest) error {
	record, err := l.State.Record(leaseKey(req.Layout))
	if err != nil {
		return err
	}
	change := state.RecordChange{Key: leaseKey(req.Layout), Expect: record.Revision}
	switch exists := record.Revision != 0; {
	case req.Begin && !exists:
		change.Value = "{}"
	case req.End && exists:
		change.Remove = true
	default:
		l.renewals.renew(req.Layout)
		return nil
	}
	// The request ID keeps a delayed attempt from bringing back a lease that has expired.
	_, err = l.Agreement.Propose(ctx, state.RecordCommand{RecordChange: change, RequestID: operation.RequestID(ctx), At: l.Wall()})
	return err
}

// leaseList has the layouts that had a lease at a log index.
type leaseList struct {
	applied uint64
	layouts []string
}

func (l *Leader) expireLeases(ctx context.Context, leases *leaseList) (failed error) {
	if now := (leaseList{applied: l.State.Applied()}); now.applied != leases.applied {
		for record, err := range l.State.Records(state.ShardLeaseKind, "") {
			if err != nil {
				return err
			}
			now.layouts = append(now.layouts, record.Name)
		}
		*leases = now
	}
	for _, layout := range l.renewals.keepOnly(leases.layouts) {
		l.Logger.Warn("removing the shards of an add whose peer has stopped", "layout", layout)
		failed = cmp.Or(failed, l.lease(ctx, ops.LeaseRequest{Layout: layout, End: true}))
	}
	return failed
}

// inUse reports whether a layout has a lease or a pin. The pinset lets a pin take the layout of an add only
// while it has a lease, so read in this order, false is final (INV-SWEPT).
func (l *Leader) inUse(layout string) (bool, error) {
	_, used, err := l.userOf(layout)
	return used, err
}

// userOf is inUse, and also returns the CID of the layout's pin if it has one.
func (l *Leader) userOf(layout string) (root api.Cid, used bool, _ error) {
	lease, err := l.State.Record(leaseKey(layout))
	if err != nil {
		return root, true, err
	}
	pin, exists, err := l.State.PinOfLayout(layout)
	return pin.Cid, lease.Revision != 0 || exists || err != nil, err
}

// Sweep removes the shards that nothing needs until ctx is cancelled, which must happen when leadership ends. It is
// apart from Run, because the first search for pending pins reads the entire pinset.
func (l *Leader) Sweep(ctx context.Context, guard Guard) {
	inRounds(ctx, l.newSweeper(l.State, guard).sweep)
}

// sweeper has what the sweeps of one term have seen.
type sweeper struct {
	*Leader
	guard   Guard // may be nil
	feed    *pinFeed
	layouts map[string]layoutUse // those that may have shards and no pin
}

func (l *Leader) newSweeper(source feedSource, guard Guard) *sweeper {
	s := &sweeper{Leader: l, guard: guard, layouts: map[string]layoutUse{}}
	s.feed = newPinFeed(source, s.pinChanged, s.layoutChanged)
	return s
}

func (s *sweeper) pinChanged(id api.Cid, before knownPin) {
	for _, layout := range before.layouts {
		if layout != "" && !s.feed.owned(layout) {
			s.layouts[layout] = layoutUse{root: id}
		}
	}
}

func (s *sweeper) layoutChanged(layout string) {
	if _, known := s.layouts[layout]; !known && !s.feed.owned(layout) {
		s.layouts[layout] = layoutUse{}
	}
}

// sweep removes the shards of the layouts that are not in use, unless a pending pin may need them.
func (s *sweeper) sweep(ctx context.Context) error {
	unused, failed := s.unused()
	if failed != nil {
		return failed
	}
	pending := pendingPins{
		horizon:  sync.OnceValues(func() (uint64, error) { return s.guard.StripeHorizon(ctx) }),
		yielding: sync.OnceValue(func() func(api.Cid) bool { return s.guard.YieldingStripes(ctx) }),
	}
	unused = slices.DeleteFunc(unused, func(layout string) bool {
		needed, err := s.mayBeNeeded(ctx, layout, pending)
		failed = cmp.Or(failed, err)
		return needed || err != nil
	})
	if len(unused) == 0 {
		return failed
	}
	// The log entry that ended the use of a layout may have made it a base, and be readable before the feed has it.
	if err := cmp.Or(s.Agreement.Barrier(ctx), s.feed.follow()); err != nil {
		return err
	}
	for _, layout := range s.withoutBases(unused) {
		failed = cmp.Or(failed, s.eachShard(ctx, layout, s.removeUnused))
	}
	return failed
}

// unused updates layouts, and returns those that are not in use.
func (s *sweeper) unused() (unused []string, _ error) {
	if err := s.feed.follow(); err != nil {
		return nil, err
	}
	for _, layout := range s.withoutBases(slices.Sorted(maps.Keys(s.layouts))) {
		some, err := s.hasShards(layout)
		if err != nil {
			return nil, err
		}
		switch root, used, err := s.userOf(layout); {
		case err != nil:
			return nil, err
		case !some || s.feed.owned(layout):
			delete(s.layouts, layout)
		case used:
			s.layouts[layout] = layoutUse{root: root, adding: !root.Defined()}
		default:
			unused = append(unused, layout)
		}
	}
	return unused, nil
}

// withoutBases removes from layouts those that an unfinished build keeps, since GC cannot find them from its root.
func (s *sweeper) withoutBases(layouts []string) []string {
	bases := map[string]bool{}
	for id, base := range s.feed.bases {
		if _, known := s.layouts[base]; known {
			s.layouts[base], bases[base] = layoutUse{root: id, base: true}, true
		}
	}
	return slices.DeleteFunc(layouts, func(layout string) bool { return bases[layout] })
}

func (l *Leader) removeUnused(ctx context.Context, id api.Cid) error {
	return l.update(ctx, id, func(shard api.Pin) (agreement.Command, error) {
		if !shard.IsShard() {
			return nil, nil
		}
		if used, err := l.inUse(shard.ShardOf); used { // an import has brought its pin back
			return nil, err
		}
		return state.UnpinCommand{Cid: id.Cid, Expect: shard.Revision, At: l.Wall(), Shard: true}, nil
	})
}
