package build

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/shard/decode"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// splitPatience is how long a conversion waits for a block. Its holders normally have all of them.
	splitPatience = time.Minute
	maxSplits     = 4 // conversions that a peer runs at a time, of different namespaces
	minRetry      = 5 * time.Second
	cheapRetry    = 20 * time.Second // the longest pause after an attempt that failed at once, as for lack of peers
	maxRetry      = 10 * time.Minute
	idleFactor    = 100 // a slow scan is followed by a pause this many times as long
)

// conversion is the schedule of one pin in the state splitting.
type conversion struct {
	pause    time.Duration
	due      time.Time
	verified map[api.Cid]bool // the stripes that earlier attempts have test-decoded, by their first shard
}

// Run builds the layouts in the state splitting until ctx is cancelled. The tracker has no part in that, because
// their pins stay pinned in the old form meanwhile.
func (b *Builder) Run(ctx context.Context) {
	var splits sync.WaitGroup
	defer splits.Wait()
	schedule, busy := map[api.Cid]conversion{}, map[string]bool{} // by pin, and by namespace
	var unbuilt unbuiltPins
	ended := make(chan api.Pin, maxSplits)
	for {
		start := time.Now()
		worker.Report(ctx, unbuilt.refresh(b.Pinset))
		for _, pin := range b.duePins(unbuilt.pins, schedule) {
			if !busy[pin.Namespace] && len(busy) < maxSplits {
				busy[pin.Namespace] = true
				c := schedule[pin.Cid]
				if c.due = time.Now(); c.verified == nil {
					c.verified = map[api.Cid]bool{}
				}
				schedule[pin.Cid] = c
				splits.Go(func() {
					b.split(ctx, pin, c.verified)
					ended <- pin
				})
			}
		}
		select {
		case pin := <-ended:
			delete(busy, pin.Namespace)
			took := min(time.Since(schedule[pin.Cid].due), maxRetry)
			pause := min(max(2*schedule[pin.Cid].pause, minRetry), max(cheapRetry, idleFactor*took), maxRetry)
			schedule[pin.Cid] = conversion{pause, time.Now().Add(pause), schedule[pin.Cid].verified}
		case <-time.After(backoff.UntilPoll(min(max(pollInterval, idleFactor*time.Since(start)), time.Minute))):
		case <-ctx.Done():
			return
		}
	}
}

// unbuiltPins has the pins whose conversions needed a builder at a log index, each with its Target as Sharding.
type unbuiltPins struct {
	applied uint64
	pins    []api.Pin
}

// refresh lists the pins again if the pinset has changed.
func (u *unbuiltPins) refresh(pinset Pinset) error {
	now := unbuiltPins{applied: pinset.Applied()}
	if now.applied == u.applied {
		return nil
	}
	*u = unbuiltPins{} // nothing is built from an outdated list
	for pin, err := range pinset.ShardedPins() {
		if err != nil {
			return err
		}
		if pin.Sharding = pin.Sharding.Target(); pin.Sharding.State == api.ShardsSplitting && owner.NeedsBuilder(pin.Sharding) {
			now.pins = append(now.pins, pin)
		}
	}
	*u = now
	return nil
}

// duePins lists the pins that this peer should split now, and removes finished ones from the schedule.
func (b *Builder) duePins(unbuilt []api.Pin, schedule map[api.Cid]conversion) (due []api.Pin) {
	open := map[api.Cid]bool{}
	for _, pin := range unbuilt {
		if open[pin.Cid] = true; b.builderOf(pin) == b.Self && !time.Now().Before(schedule[pin.Cid].due) {
			due = append(due, pin)
		}
	}
	maps.DeleteFunc(schedule, func(id api.Cid, _ conversion) bool { return !open[id] })
	slices.SortStableFunc(due, func(x, y api.Pin) int {
		return schedule[x.Cid].due.Compare(schedule[y.Cid].due)
	})
	return due
}

// split makes one attempt, and records its failure in the pin.
func (b *Builder) split(ctx context.Context, pin api.Pin, verified map[api.Cid]bool) {
	attempt, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(splitPatience, func() { cancel(errors.New("no reachable peer has the rest of the content")) })
	defer stall.Stop()
	var err error
	if pin.Sharding.Shards == 0 {
		err = b.build(attempt, pin, b.Sources(pin), func(uint64, uint64) { stall.Reset(splitPatience) }, nil)
	}
	if err == nil && pin.Sharding.Erasure != "" {
		err = b.verify(attempt, pin, verified, func() { stall.Reset(splitPatience) })
	}
	if err == nil || errors.Is(err, errSuperseded) || ctx.Err() != nil {
		return
	}
	b.Logger.Warn("cannot divide a pin into shards; its old form stays", "cid", pin.Cid, "err", err)
	report := ops.BuildReport{Layout: pin.Sharding.Layout, Problem: err.Error(), WrongParity: errors.Is(err, decode.ErrParity)}
	_ = b.Report(ctx, report) // the next attempt reports again
}

// verify test-decodes every stripe of a pin's layout, since hashes cannot reveal miscalculated parity (INV-FORM).
func (b *Builder) verify(ctx context.Context, pin api.Pin, verified map[api.Cid]bool, progress func()) error {
	stripes, err := owner.Stripes(b.Pinset.Shards(pin.Sharding.Layout))
	if err != nil {
		return err
	}
	if found := uint64(len(stripes) * pin.Sharding.Erasure.Width()); found < pin.Sharding.Shards { // an import adds them after their pin
		return fmt.Errorf("the pinset has only %d of the %d shards", found, pin.Sharding.Shards)
	}
	for _, stripe := range stripes {
		if b.superseded(pin) {
			return errSuperseded
		}
		if verified[stripe.Shards[0]] {
			continue
		}
		if err := b.Verify(ctx, stripe, progress); err != nil {
			return fmt.Errorf("test-decode the parity: %w", err)
		}
		verified[stripe.Shards[0]] = true
	}
	return b.Report(ctx, ops.BuildReport{Layout: pin.Sharding.Layout, Verified: true})
}
