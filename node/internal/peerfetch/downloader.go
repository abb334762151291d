package peerfetch

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// stateTimeout is how long a holder may send neither its state nor a block before it counts as failed.
	stateTimeout = 2 * time.Second
	// choiceTimeout is how long a fetch waits for other holders that are choosing at the same time.
	choiceTimeout = 3 * time.Second
	// A waiting fetch polls at a sixteenth of the time that it has waited so far, within these limits.
	minPollInterval = 2 * time.Millisecond
	maxPollInterval = 100 * time.Millisecond
	// checkInterval is how often a fetch asks other holders while it transfers blocks.
	checkInterval = time.Second
	// pageBlocks is how many blocks a fetch copies between two polls.
	pageBlocks = 1024
)

// Copier is the fetch that copies from another holder. Its methods return early when stop is closed.
type Copier interface {
	// Prefetch stores the listed blocks. Traversals differ in their order, so a fetch that requested
	// its own next blocks could wait for those that the downloader gets last.
	Prefetch(ctx context.Context, from peer.ID, listed []api.Cid, stop <-chan struct{}) error
	// Finish continues the traversal with the blocks that the holder has, and reports whether it is complete.
	Finish(ctx context.Context, from peer.ID, stop <-chan struct{}) (complete bool, err error)
}

// holderState is the answer of another holder.
type holderState struct {
	node peer.ID
	api.FetchState
}

// Copy has fetch copy the blocks that another holder downloads. It returns nil once the fetch
// is complete or no other holder delivers. The caller must then download the rest itself.
func (d *Download) Copy(ctx context.Context, fetch Copier) error {
	for ctx.Err() == nil {
		from, found := d.choose(ctx)
		if !found {
			break
		}
		d.enter(api.FetchIdle)
		if complete, err := d.copyFrom(ctx, from, fetch); complete || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// choose returns the holder to copy from, or else makes this one a downloader. A holder announces that
// it is choosing before it asks, so of two that choose at once at least one sees the other. The one
// with the higher ID then withdraws. Nobody waits for a holder that has not begun.
func (d *Download) choose(ctx context.Context) (holderState, bool) {
	if d.currentStage() != api.FetchIdle {
		return d.betterDownloader(ctx)
	}
	for began, stage := time.Now(), api.FetchChoosing; time.Since(began) < choiceTimeout; {
		d.enter(stage)
		states := d.askAll(ctx)
		if from, found := d.bestOf(states); found {
			return from, true
		}
		rival := slices.IndexFunc(states, func(s holderState) bool { return s.Stage == api.FetchChoosing })
		if rival < 0 && stage == api.FetchChoosing {
			break
		}
		if stage = api.FetchChoosing; rival >= 0 && states[rival].node < d.self {
			stage = api.FetchIdle
			d.enter(stage)
		}
		if !pause(ctx, began) {
			break
		}
	}
	d.enter(api.FetchStarting)
	return holderState{}, false
}

func pause(ctx context.Context, waitingSince time.Time) bool {
	return backoff.Sleep(ctx, min(max(time.Since(waitingSince)/16, minPollInterval), maxPollInterval))
}

// bestOf returns the holder that a fetch copies from instead of starting its own download.
func (d *Download) bestOf(states []holderState) (holderState, bool) {
	for _, stage := range []api.FetchStage{api.FetchComplete, api.FetchReceiving, api.FetchStarting} {
		if stage == api.FetchComplete && !d.useComplete || stage == api.FetchStarting && d.sawStall {
			continue
		}
		if i := slices.IndexFunc(states, func(s holderState) bool { return s.Stage == stage && d.compareRate(s) >= 0 }); i >= 0 {
			return states[i], true
		}
	}
	return holderState{}, false
}

// compareRate is negative if the other holder's rate limit would slow this one down.
func (d *Download) compareRate(other holderState) int {
	return cmp.Compare(cmp.Or(other.Rate, math.MaxUint64), cmp.Or(d.all.rate, math.MaxUint64))
}

// betterDownloader returns a holder to which this downloader should leave the work. Of two that
// receive blocks, the one with the higher rate limit continues, or else the one with the lower ID.
func (d *Download) betterDownloader(ctx context.Context) (holderState, bool) {
	states := d.askAll(ctx)
	receiving := d.currentStage() == api.FetchReceiving
	for _, s := range states {
		if rate := d.compareRate(s); s.Stage == api.FetchReceiving && (rate > 0 || rate == 0 && (!receiving || s.node < d.self)) {
			return s, true
		}
	}
	return holderState{}, false
}

// AwaitBetter returns when ctx ends, or when a downloader should call Copy again because another
// one is receiving the same content. It asks nobody while no blocks arrive.
func (d *Download) AwaitBetter(ctx context.Context) {
	for seen := d.storedBlocks(); backoff.Sleep(ctx, checkInterval); {
		if blocks := d.storedBlocks(); blocks != seen {
			if _, found := d.betterDownloader(ctx); found {
				return
			}
			seen = blocks
		}
	}
}

// copyFrom copies the blocks of a holder while that delivers, and then whatever else it has.
func (d *Download) copyFrom(ctx context.Context, from holderState, fetch Copier) (complete bool, err error) {
	for began, answered := time.Now(), false; delivers(from.Stage); {
		if len(from.Stored) > 0 {
			d.whileAnswering(ctx, from.node, func(stop <-chan struct{}) { err = fetch.Prefetch(ctx, from.node, from.Stored, stop) })
		}
		if err != nil || len(from.Stored) < pageBlocks && !pause(ctx, began) {
			return false, err
		}
		if from, answered = d.askOne(ctx, from.node, from.Next, pageBlocks); !answered {
			return false, nil
		}
	}
	d.sawStall = d.sawStall || from.Stage == api.FetchStalled
	d.useComplete = d.useComplete && from.Stage != api.FetchComplete // if this fetch goes on, that copy lacks blocks
	d.whileAnswering(ctx, from.node, func(stop <-chan struct{}) { complete, err = fetch.Finish(ctx, from.node, stop) })
	return complete, err
}

// whileAnswering calls transfer, and closes stop if the holder no longer answers.
func (d *Download) whileAnswering(ctx context.Context, from peer.ID, transfer func(stop <-chan struct{})) {
	var checks sync.WaitGroup
	defer checks.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	checks.Go(func() {
		defer cancel()
		for answered := true; answered && backoff.Sleep(ctx, checkInterval); {
			_, answered = d.askOne(ctx, from, 0, 0)
		}
	})
	transfer(ctx.Done())
}

// askAll returns the states of the group, ordered by ID. A holder that does not answer is idle.
func (d *Download) askAll(ctx context.Context) []holderState {
	states := make([]holderState, len(d.others))
	var calls sync.WaitGroup
	for i, id := range d.others {
		calls.Go(func() { states[i], _ = d.askOne(ctx, id, 0, 0) })
	}
	calls.Wait()
	return states
}

// askOne skips a member that has failed recently, so that a silent one does not delay every pin.
func (d *Download) askOne(parent context.Context, id peer.ID, offset, limit uint64) (_ holderState, answered bool) {
	if d.all.members.avoids(id) {
		return holderState{node: id}, false
	}
	ctx, cancel := context.WithTimeout(parent, blockTimeout)
	defer cancel()
	silence := time.AfterFunc(stateTimeout, func() { // on a slow link, the answer waits behind blocks
		for d.all.members.sinceLastBlock(id) < stateTimeout && backoff.Sleep(ctx, maxPollInterval) {
		}
		cancel()
	})
	defer silence.Stop()
	state, err := d.all.ask(ctx, id, api.FetchQuery{Cid: d.target.root, Mode: d.target.mode, Offset: offset, Limit: limit})
	if err != nil {
		d.all.members.recordResult(id, false, ctx.Err() != nil && parent.Err() == nil)
		return holderState{node: id}, false
	}
	return holderState{id, state}, true
}
