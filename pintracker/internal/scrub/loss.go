package scrub

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// PackLostText is the reason shown for the pins that a LossSearch requeues. It is stored in their records.
const PackLostText = "blocks were lost with a disk or a pack file; fetching them again"

var errPackLost = api.Errorf(api.CodeNotFound, PackLostText).Because(api.ReasonIncomplete)

// LossRecords is Records for a LossSearch, with a progress of its own. Its Lookup also returns the records
// that are about to change.
type LossRecords interface {
	Records
	// BeginSearch returns once every copy that was verified before the call is among Pinned or counts as incomplete.
	BeginSearch(context.Context) error
}

// LossSearch requeues the pins that have blocks in missing packs (INV-DISK). Unlike the search for corrupt blocks
// it needs no list of them: the node looks up the blocks of each pin in its index. So its memory does not
// depend on the size of the loss, and it reads no leaf.
type LossSearch struct {
	records LossRecords
	node    Node
	logger  *slog.Logger

	source   atomic.Pointer[packloss.Source] // nil if the node is none
	position atomic.Pointer[lossPosition]
	urgent   chan string                // pins whose status was requested and could not be confirmed
	intact   *lru.Cache[string, intact] // pins that were searched ahead of the position
}

// lossPosition is the progress of a search. A search begins where the last one stopped and wraps around, so
// that a disk that keeps failing and returning does not keep it from reaching every pin.
// Only After survives a restart, because a pin that was passed may have relied on a disk that was back for a while.
type lossPosition struct {
	After []byte `json:"after,omitempty"` // last pin searched

	from    []byte // the search began after this key, and ends with it
	wrapped bool
	epoch   uint64 // 0 if the position is from an earlier process
}

func (p *lossPosition) passed(key string) bool {
	if p.wrapped {
		return key > string(p.from) || key <= string(p.After)
	}
	return key > string(p.from) && key <= string(p.After)
}

// NewLossSearch returns a LossSearch. It does nothing before Attach.
func NewLossSearch(records LossRecords, node Node, logger *slog.Logger) *LossSearch {
	known, _ := lru.New[string, intact](maxBackground) // fails only for a size below 1
	return &LossSearch{records: records, node: node, logger: logger, urgent: make(chan string, maxUrgent), intact: known}
}

// Attach loads the position of an interrupted search. Call it before Run, Scrubber.Run and the first report
// of a pinned status. source may be nil.
func (l *LossSearch) Attach(source packloss.Source) error {
	if source == nil {
		return nil
	}
	text, err := l.records.Progress()
	if err != nil {
		return err
	}
	var saved lossPosition
	if json.Unmarshal([]byte(text), &saved) != nil {
		saved = lossPosition{}
	}
	l.position.Store(&saved)
	l.source.Store(&source)
	return nil
}

// corruptOnly is a Node that does not report the blocks of missing packs as damaged.
type corruptOnly struct {
	Node
	search *LossSearch
}

// CorruptOnly returns the node for a Scrubber. The absence of a pack casts no doubt on other data, so it
// must not start a quick scrub.
func (l *LossSearch) CorruptOnly() Node { return corruptOnly{l.node, l} }

func (n corruptOnly) Damaged() []cid.Cid {
	if source := n.search.source.Load(); source != nil {
		return (*source).Corrupt()
	}
	return n.Node.Damaged()
}

// save makes the position and the requeued pins durable.
func (l *LossSearch) save(p lossPosition) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return l.records.SetProgress(string(text), true)
}

// Run searches after each loss until ctx is cancelled, and then returns nil. Any error comes from the records.
func (l *LossSearch) Run(ctx context.Context) error {
	if l.source.Load() == nil {
		return nil
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return l.runUrgent(ctx) })
	g.Go(func() error {
		for ctx.Err() == nil {
			view := l.View()
			if err := view.search(ctx); err != nil && !errors.Is(err, errInterrupted) {
				return err
			}
			await(ctx, view.source.LossChanged())
		}
		return nil
	})
	return g.Wait()
}

var errInterrupted = errors.New("the search was cancelled, or the loss has changed")

// LossView is a LossSearch at one moment. The zero value has no loss.
type LossView struct {
	packloss.State
	*LossSearch
	source    packloss.Source
	at        *lossPosition
	unchecked uint64 // see packloss.Source.Unchecked
	inOrder   bool   // the position covers the pins that are searched, so they need no entry in intact
}

// View returns the current state without disk access.
func (l *LossSearch) View() LossView {
	source := l.source.Load()
	if source == nil {
		return LossView{}
	}
	return LossView{LossSearch: l, source: *source, at: l.position.Load(), unchecked: (*source).Unchecked(), State: (*source).Loss()}
}

func (v LossView) interrupted(ctx context.Context) error {
	if ctx.Err() != nil || v.source.Loss() != v.State {
		return errInterrupted
	}
	return nil
}

// search passes all pins once, if the state has an ID.
func (v LossView) search(ctx context.Context) error {
	if v.ID == "" {
		return nil
	}
	if err := v.records.BeginSearch(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	at := lossPosition{After: v.at.After, from: v.at.After, epoch: v.Epoch}
	v.position.Store(new(at))
	v.logger.Warn("packs are missing; searching for the pins that need their blocks", "pins", v.records.Size().Pins)
	began, pace := time.Now(), v.newPace()
	for _, block := range v.node.Damaged() { // most pins are a single block, so this may be enough
		for _, root := range rootsWith(block) {
			if err := v.searchPin(ctx, root.KeyString(), pace); err != nil {
				return err
			}
		}
	}
	if err := v.searchFrom(ctx, at, pace); err != nil {
		return err
	}
	if err := v.finish(ctx); err != nil {
		return err
	}
	v.source.Searched(v.State)
	v.position.Store(&lossPosition{})
	v.logger.Info("the pins with lost blocks are queued", "took", time.Since(began))
	return nil
}

// newPace limits a search to the rate of that for corrupt blocks. It is for one goroutine.
func (v LossView) newPace() packloss.Pace {
	speed := &throttle{blocks: corruptBlockRate * linksPerBlock, bytes: corruptByteRate, pauseRatio: requestedPause}
	return func(ctx context.Context, blocks int) error {
		_ = speed.wait(ctx, blocks, 0) // fails only with ctx
		return v.interrupted(ctx)
	}
}

// searchFrom searches the pins that at has not passed, and stops early once no block is lost.
func (v LossView) searchFrom(ctx context.Context, at lossPosition, pace packloss.Pace) error {
	v.inOrder = true
	for savedAt := time.Now(); ; {
		page, err := v.records.Pinned(string(at.After))
		if err != nil || len(page) == 0 && at.wrapped {
			return err
		}
		if len(page) == 0 {
			at.After, at.wrapped = nil, true
		}
		for _, pin := range page {
			if at.passed(pin.Key) || v.source.Repaired() {
				return nil
			}
			if err := v.searchPin(ctx, pin.Key, pace); err != nil {
				return err
			}
			at.After = []byte(pin.Key)
			if v.position.Store(new(at)); time.Since(savedAt) >= saveInterval {
				if savedAt, err = time.Now(), v.save(at); err != nil {
					return err
				}
			}
		}
	}
}

// finish makes the result of the search durable. It syncs the node first, because a pin may be
// complete only through blocks that another has just fetched.
func (v LossView) finish(ctx context.Context) error {
	for {
		failed := v.source.Sync(ctx)
		if err := v.interrupted(ctx); err != nil {
			return err
		}
		if worker.Report(ctx, failed); failed == nil {
			return v.save(lossPosition{})
		}
		backoff.Sleep(ctx, retryDelay)
	}
}

// searchPin requeues a pin unless it has all its blocks. Before the state has an ID, it only notes a complete one.
func (v LossView) searchPin(ctx context.Context, key string, pace packloss.Pace) error {
	for attempt := 1; ; attempt++ {
		pin, since, ok, err := v.records.Lookup(key)
		if err != nil || !ok {
			return err
		}
		complete, failed := v.complete(ctx, pin.Cid.Cid, pin.Mode, pace)
		if err := pace(ctx, linksPerBlock); err != nil || complete || v.ID == "" {
			return err
		}
		if failed != nil && api.CodeOf(failed) != api.CodeInvalid && attempt < maxAttempts {
			backoff.Sleep(ctx, time.Second)
			continue // an error that persists is left to the fetch, which retries and shows it
		}
		if lost, err := v.records.MarkLost(key, since, errPackLost); err != nil || lost {
			return err
		}
		backoff.Sleep(ctx, minSleep) // the record has changed meanwhile
	}
}
