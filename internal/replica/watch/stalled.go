package watch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	surveyInterval = time.Second
	listInterval   = 2 * time.Second // least time between the starts of two passes over a holder
	listPage       = 2048
	// listRate is the statuses per second that are listed from all holders together, and catchUpRate from each
	// holder whose pins may have resumed unnoticed.
	listRate    = 128
	catchUpRate = 2048
	// A holder's next page waits while it is ahead of the rate by a page, or by its equal part of listBurst.
	listBurst = 4 * listPage
	// staleAfter is how long a holder's last pass is trusted once that is possible.
	staleAfter = 15 * time.Second
)

// Stalled is news about the pins that one holder has failed to fetch or finds no blocks of.
type Stalled struct {
	Holder peer.ID
	// Pins is one page of a pass over all such pins. First and Last mark the ends of the pass.
	Pins        []api.PinInfo
	First, Last bool
	// Settled is a log index that the holder has had time to apply. The status of a newer pin may predate it.
	Settled uint64
	// Resumed are pins of this or earlier pages that have since received a block.
	Resumed []api.Cid
	// Stale means that the last complete pass can no longer be trusted.
	Stale bool
}

// stallSurvey finds the stalled pins, which nobody may have registered. It lists a holder's pins when the
// holder's reports suggest that the list has changed.
type stallSurvey struct {
	deps Deps
	loop sharedLoop

	mu        sync.Mutex
	listeners []*func(Stalled)
	holders   map[peer.ID]*listing
}

// listing is the state of the passes over one holder's pins.
type listing struct {
	busy     bool
	after    api.Cid // where the current pass continues; undefined between passes
	begun    time.Time
	key      listKey // at that time
	found    bool    // the pass has found a stalled pin
	debt     float64 // statuses that were listed ahead of the rate
	cursor   resumeCursor
	resumed  []api.Cid // since the current call began
	doubtful time.Time // since when pins may have resumed unnoticed; zero if they cannot have
	missed   bool      // that became possible during the current pass
}

// listKey changes when a holder's stalled pins may have.
type listKey struct {
	process, began uint64
	held           api.Amount
	settled        uint64
}

// OnStalled calls use with the news of every holder until stop is called. The calls do not overlap and must not block.
func (w *Watcher) OnStalled(use func(Stalled)) (stop func()) {
	s := &w.stalls
	s.mu.Lock()
	s.listeners, s.holders = append(s.listeners, &use), map[peer.ID]*listing{} // a new listener needs entire passes
	s.mu.Unlock()
	s.loop.acquire(s.run)
	return func() {
		s.mu.Lock()
		s.listeners = slices.DeleteFunc(s.listeners, func(other *func(Stalled)) bool { return other == &use })
		s.mu.Unlock()
		s.loop.release()
	}
}

func (s *stallSurvey) run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	first := s.deps.Pinset.Applied()
	applied := [3]uint64{first, first} // in this round and the two before
	for pause := 2 * surveyInterval; backoff.Poll(ctx, pause); pause = surveyInterval {
		applied = [...]uint64{s.deps.Pinset.Applied(), applied[0], applied[1]}
		members, views, settled := s.deps.Peers.Members(), viewsOf(s.deps.Peers), applied[2]
		s.mu.Lock()
		maps.DeleteFunc(s.holders, func(id peer.ID, _ *listing) bool { return !slices.Contains(members, id) })
		s.repay()
		for _, id := range members {
			if s.holders[id] == nil {
				s.holders[id] = &listing{}
			}
			if l, view := s.holders[id], views[id]; ctx.Err() == nil && !view.State.Lost() && s.examine(id, l, &view, settled) {
				l.busy, l.resumed = true, nil
				calls.Go(func() { s.list(ctx, id, l, settled) })
			}
		}
		s.mu.Unlock()
	}
}

func viewsOf(peers Peers) map[peer.ID]api.PeerView {
	byID := map[peer.ID]api.PeerView{}
	peers.WithView(func(views []api.PeerView) {
		for _, view := range views {
			byID[view.Report.Peer] = view
		}
	})
	return byID
}

// unfinished returns how many pins a peer that is up has not completed, if its report says so.
func unfinished(view *api.PeerView) (pins uint64, known bool) {
	r := &view.Report
	if view.State != api.PeerUp || r.PinsKnown == nil || r.Held == nil {
		return 0, false
	}
	return *r.PinsKnown - min(*r.PinsKnown, r.Held.All().Pins), true
}

// repay divides one round's budget between the holders.
func (s *stallSurvey) repay() {
	debtors := 0
	for _, l := range s.holders {
		if l.debt > 0 {
			debtors++
		}
	}
	for _, l := range s.holders {
		rate := listRate / float64(max(1, debtors))
		if !l.doubtful.IsZero() {
			rate = catchUpRate
		}
		l.debt = max(0, l.debt-rate*surveyInterval.Seconds())
	}
}

// examine passes on what a holder's report says, and returns whether to list the next page of its pins.
func (s *stallSurvey) examine(id peer.ID, l *listing, view *api.PeerView, settled uint64) bool {
	now, report := time.Now(), &view.Report
	resumed, all := l.cursor.advance(report)
	if pins, known := unfinished(view); known && pins == 0 && !l.busy {
		*l = listing{begun: now.Add(-listInterval), key: listKey{process: report.Process, began: l.key.began}, cursor: l.cursor}
		s.publish(Stalled{Holder: id, First: true, Last: true})
		return false
	}
	if !all {
		l.doubt(now)
	}
	stale := view.State == api.PeerUp && !l.doubtful.IsZero() && now.Sub(l.doubtful) > staleAfter
	if stale || len(resumed) > 0 {
		l.resumed = append(l.resumed, resumed...)
		s.publish(Stalled{Holder: id, Resumed: resumed, Stale: stale})
	}
	if l.busy || l.debt >= min(listPage, listBurst/float64(len(s.holders))) {
		return false
	}
	if l.after.Defined() {
		return true
	}
	key := listKey{process: report.Process, held: countsOf(view).held, settled: settled}
	if report.Stalls != nil {
		key.began = report.Stalls.Began
	}
	changed := !l.doubtful.IsZero() || key.began != l.key.began || l.found && key != l.key
	if age := now.Sub(l.begun); age < listInterval || age < maxPause && !changed {
		return false
	}
	l.begun, l.key, l.found, l.missed = now, key, false, false
	return true
}

func (l *listing) doubt(now time.Time) {
	if l.missed = true; l.doubtful.IsZero() {
		l.doubtful = now
	}
}

// list reads and publishes the next page of a holder's pins.
func (s *stallSurvey) list(ctx context.Context, id peer.ID, l *listing, settled uint64) {
	page := Stalled{Holder: id, First: !l.after.Defined(), Settled: settled}
	query := api.StatusQuery{Filter: api.StatusPinning | api.StatusPinError, After: l.after, Limit: listPage, SignedOnce: true}
	var last api.Cid
	listed, failed := 0, false
	for info, err := range s.deps.List(ctx, id, query) {
		if failed = err != nil; failed {
			break // a peer that does not answer has its own alert
		}
		if listed, last = listed+1, info.Cid; info.Status == api.StatusPinError || info.Reason != "" {
			page.Pins = append(page.Pins, info)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.busy, l.debt = false, l.debt+float64(listed); failed || s.holders[id] != l {
		l.doubt(time.Now())
		return
	}
	l.after, l.found = last, l.found || len(page.Pins) > 0
	if page.Last, page.Resumed = listed != listPage, l.resumed; page.Last {
		if l.after, l.doubtful = (api.Cid{}), (time.Time{}); l.missed {
			l.doubtful = l.begun
		}
	}
	s.publish(page)
}

func (s *stallSurvey) publish(news Stalled) {
	for _, use := range s.listeners {
		(*use)(news)
	}
}

// Unfinished polls, as Fresh does, the pins that some member has not completed. all is false if a member does
// not answer or has limit such pins or more.
func (w *Watcher) Unfinished(ctx context.Context, limit int) (updates []Update, all bool) {
	query := api.StatusQuery{Filter: api.StatusPinQueued | api.StatusPinning | api.StatusPinError | api.StatusUnexpectedlyUnpinned,
		Limit: limit, SignedOnce: true}
	cids, views := map[api.Cid]bool{}, viewsOf(w.deps.Peers)
	for _, id := range w.deps.Peers.Members() {
		if pins, _ := unfinished(new(views[id])); pins >= uint64(limit) {
			return nil, false
		}
		listed := 0
		for info, err := range w.deps.List(ctx, id, query) {
			if listed++; err != nil || listed == limit {
				return nil, false
			}
			cids[info.Cid] = true
		}
	}
	updates, err := w.Fresh(ctx, slices.Collect(maps.Keys(cids))...)
	return updates, err == nil
}
