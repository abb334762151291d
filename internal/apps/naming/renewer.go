package naming

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	checkInterval = 30 * time.Second
	// A node without DHT peers stores a record only locally, without an error. So the time between the puts of an
	// unchanged record starts short and doubles. DHT nodes drop a record after 48 hours, and many leave earlier.
	firstRepeat = time.Minute
	lastRepeat  = time.Hour
)

// A renewer maintains one name on the leader. Its two loops are separate, so that a slow DHT delays no write.
type renewer struct {
	*Leader
	key                   state.RecordKey
	stop                  context.CancelFunc
	wakeMaintain, wakePut chan struct{}

	// Guarded by Leader.mu.
	revision                    uint64
	maintainFailure, putFailure failure
	hasPut                      bool // putFailure is known
}

func (l *Leader) startRenewer(ctx context.Context, running *sync.WaitGroup, key state.RecordKey) *renewer {
	r := &renewer{Leader: l, key: key, wakeMaintain: make(chan struct{}, 1), wakePut: make(chan struct{}, 1)}
	ctx, r.stop = context.WithCancel(asCluster(ctx, key.Namespace))
	running.Go(func() { r.maintainLoop(ctx) })
	running.Go(func() { r.putLoop(ctx) })
	return r
}

// notify wakes the loops if the record has changed. Leader.mu must be held.
func (r *renewer) notify(revision uint64) {
	if revision != r.revision {
		r.revision = revision
		signal(r.wakeMaintain)
		signal(r.wakePut)
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (r *renewer) load() (entry, error) { return r.store.Get(r.key.Namespace, r.key.Name) }

// maintainLoop renews the stored record, and keeps its pins and its last complete target current.
func (r *renewer) maintainLoop(ctx context.Context) {
	pending := r.Watcher.Subscribe(watch.Options{Partial: true})
	defer pending.Close()
	watched := map[api.Cid]bool{} // true for a root with a complete copy
	for ctx.Err() == nil {
		pause := checkInterval
		e, err := r.load()
		if err == nil {
			for _, u := range pending.Take() {
				watched[u.Pin.Cid] = r.hasCopy(u)
			}
			e, err = r.maintain(ctx, e, watched)
			watchPending(pending, e, watched)
		}
		if e.Value.Path != "" {
			pause = min(pause, max(e.Value.renewAt().Sub(r.now()), time.Second))
		}
		r.note(ctx, &r.maintainFailure, e, err)
		r.storeError(ctx, e)
		select {
		case <-ctx.Done():
		case <-r.wakeMaintain:
		case <-pending.Ready():
		case <-time.After(pause):
		}
	}
}

// watchPending makes a subscription and watched cover only the roots of e's pending targets.
func watchPending(s *watch.Subscription, e entry, watched map[api.Cid]bool) {
	var roots []api.Cid
	for _, path := range e.Value.Pending {
		roots = append(roots, rootOf(path))
	}
	for c := range watched {
		if !slices.Contains(roots, c) {
			s.Remove(c)
			delete(watched, c)
		}
	}
	for _, c := range roots {
		if _, known := watched[c]; !known {
			watched[c] = false
		}
		s.Add(e.Namespace, c)
	}
}

func (r *renewer) maintain(ctx context.Context, e entry, completeRoots map[api.Cid]bool) (_ entry, err error) {
	complete, pathErr := r.newestComplete(ctx, e, completeRoots)
	due := func(stored *record) bool { return stored.Path != "" && !r.now().Before(stored.renewAt()) }
	if due(&e.Value) || complete != "" {
		e, err = r.update(ctx, e, "", func(stored *record) error {
			outcome := errUnchanged
			if due(stored) {
				stored.renew(r.now())
				outcome = nil
			}
			if stored.completed(complete) {
				outcome = nil
			}
			return outcome
		})
		if err != nil {
			return e, fmt.Errorf("cannot renew the record: %w", err)
		}
	}
	return e, cmp.Or(r.repin(ctx, e), r.release(ctx, e), r.forget(ctx, e), pathErr)
}

// putLoop distributes the record when it changes, and repeats that.
func (r *renewer) putLoop(ctx context.Context) {
	var last content
	var due <-chan time.Time
	repeat, retry := firstRepeat, time.Second
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wakePut:
		case <-due:
			last = content{}
		}
		e, err := r.load()
		if err == nil && e.Value.content() == last {
			continue
		}
		if err == nil && e.Value.Path != "" {
			err = r.distribute(ctx, e)
		}
		if e.Value.Sequence != last.sequence && last.sequence != 0 {
			repeat = firstRepeat
		}
		if last = e.Value.content(); err != nil {
			due, retry = time.After(retry), min(2*retry, firstRepeat)
		} else {
			due, repeat, retry = time.After(repeat), min(2*repeat, lastRepeat), time.Second
		}
		if now, _ := r.load(); err == nil || now.Value.Sequence == last.sequence { // a newer record makes a put fail
			r.note(ctx, &r.putFailure, e, err)
			signal(r.wakeMaintain)
		}
	}
}
