package watch

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	roundInterval = 100 * time.Millisecond // between rounds, while pins are watched
	maxChanges    = 16384                  // entries of the change feed that one round reads
)

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Applied() uint64
	Get(cid.Cid) (api.Pin, bool, error)
	SomeChanges(since uint64, enough int) ([]api.Change, error)
}

// Peers knows the members and their last health reports.
type Peers interface {
	Self() peer.ID
	Members() []peer.ID
	WithView(func([]api.PeerView))
}

// Deps are the dependencies of a Watcher. The functions must return within a bounded time.
type Deps struct {
	Pinset Pinset
	Peers  Peers
	// Ask returns one holder's status of each pin, which is cluster_error if it does not answer. urgent means
	// that a request is waiting.
	Ask func(ctx context.Context, holder peer.ID, pins []api.Pin, urgent bool) []api.PinInfoShort
	// List streams one holder's statuses in CID order.
	List func(ctx context.Context, holder peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	// StatusOf replaces Ask where holders cannot be asked one by one. A slow holder then delays the others.
	StatusOf func(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo
	// WithShards, which goes with Ask, replaces the Status of each sharded pin by one that reflects its shards.
	WithShards func(context.Context, []Update)
}

// Update is the result of one poll of a pin.
type Update struct {
	Pin    api.Pin           // as it was when the holders were asked; only Cid is set if Gone
	Gone   bool              // the pin is not in this peer's pinset
	Status api.GlobalPinInfo // of the allocated members; shared between subscribers, so read-only
	Seen   uint64            // the applied log index before Pin was read
	Asked  time.Time         // no status is older
	// Partial means that some holders have not answered yet. They appear as queued.
	Partial bool

	dormant bool // the pin has made no progress for dormantAfter
}

// Copies summarizes the holders' answers.
func (u Update) Copies() copies.Summary { return copies.Of(u.Pin, u.Status) }

// entry is a watched pin.
type entry struct {
	cid         api.Cid
	subscribers []subscriber
	span        *span  // nil once nobody watches the pin
	seen        uint64 // Update.Seen of the last poll that began
	delivered   uint64 // number of the last poll that ended
	asked       bool
}

// subscriber receives the polls that began after the one numbered since.
type subscriber struct {
	*Subscription
	since uint64
}

// Watcher is a peer's only poller of pin statuses. It is safe for concurrent use. Its goroutines run while
// it has users, and the last user waits for them to end.
type Watcher struct {
	deps   Deps
	loop   sharedLoop
	queued chan struct{} // signals that there are calls to make
	added  chan struct{} // signals that there are pins to watch
	stalls stallSurvey
	report atomic.Pointer[func(error)] // set during ReportRounds

	mu       sync.Mutex
	entries  map[api.Cid]*entry
	asked    int // entries that have been polled
	schedule schedule
	holders  map[peer.ID]*holder
	polls    uint64  // number of the last poll
	running  []*poll // scheduled polls that began within the last patience, oldest first

	// Used only by the loop.
	cursor  uint64 // position in the change feed
	hintsAt time.Time
}

// New returns a Watcher. It starts nothing.
func New(deps Deps) *Watcher {
	return &Watcher{deps: deps, queued: make(chan struct{}, 1), added: make(chan struct{}, 1),
		entries: map[api.Cid]*entry{}, holders: map[peer.ID]*holder{},
		stalls: stallSurvey{deps: deps}}
}

// Over returns a Watcher that has only a batch query and no health reports. It cannot list pins.
func Over(pinset Pinset, statusOf func(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo) *Watcher {
	return New(Deps{Pinset: pinset, Peers: noPeers{}, StatusOf: statusOf})
}

type noPeers struct{}

func (noPeers) Self() peer.ID                     { return "" }
func (noPeers) Members() []peer.ID                { return nil }
func (noPeers) WithView(use func([]api.PeerView)) { use(nil) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// ReportRounds records the outcome of each round for the worker that ctx belongs to, until ctx is cancelled.
// A round fails if it cannot read a pin. A holder that does not answer has its own alert.
func (w *Watcher) ReportRounds(ctx context.Context) {
	w.report.Store(new(func(err error) { worker.Report(ctx, err) }))
	<-ctx.Done()
	w.report.Store(nil)
}

// run makes the calls that are queued, and runs rounds while there are pins to watch.
func (w *Watcher) run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	calls.Go(func() { w.runRounds(ctx) })
	for {
		w.dispatch(ctx, &calls)
		select {
		case <-w.queued:
		case <-ctx.Done():
			return
		}
	}
}

func (w *Watcher) runRounds(ctx context.Context) {
	for backoff.Sleep(ctx, roundInterval) {
		if w.round(time.Now()) {
			continue
		}
		select {
		case <-w.added:
		case <-ctx.Done():
		}
	}
}

// round begins the polls that are due, and reports whether any pin is watched.
func (w *Watcher) round(now time.Time) bool {
	w.followChanges(now)
	w.readHints(now)
	seen := w.deps.Pinset.Applied()
	w.mu.Lock()
	w.deliverOverdue(now)
	var polls []*poll
	for _, e := range w.schedule.pick(now) {
		w.polls++
		polls = append(polls, &poll{entry: e, number: w.polls, skipShards: e.skipsShards(),
			Update: Update{Pin: api.Pin{Cid: e.cid}, Seen: seen, Asked: now, dormant: e.span.dormant(now)}})
		if e.seen = seen; !e.asked {
			e.asked = true
			w.asked++
		}
	}
	watching := len(w.entries) > 0
	if !watching {
		w.entries, w.running = map[api.Cid]*entry{}, nil // a map does not shrink
	}
	w.mu.Unlock()
	err := w.begin(polls, background) // an unreadable pin is polled again
	if report := w.report.Load(); report != nil && (len(polls) > 0 || !watching) {
		(*report)(err)
	}
	return watching
}

// followChanges restarts the backoff of the pins that were written or removed since their last poll.
func (w *Watcher) followChanges(now time.Time) {
	applied := w.deps.Pinset.Applied()
	w.mu.Lock()
	asked := w.asked
	w.mu.Unlock()
	if asked == 0 || applied == w.cursor {
		w.cursor = applied
		return
	}
	changes, err := w.deps.Pinset.SomeChanges(w.cursor, maxChanges)
	if w.cursor = applied; len(changes) >= maxChanges {
		w.cursor = changes[len(changes)-1].Index
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil { // usually the feed has been trimmed
		w.schedule.hintHolders(allHolders, hintChanged)
	}
	for _, change := range changes {
		if e := w.entries[change.Cid]; e != nil && e.asked && change.Index > e.seen {
			w.schedule.restart(e, now)
		}
	}
}
