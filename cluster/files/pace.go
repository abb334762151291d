package files

import (
	"context"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// batchDelay lets the commands of one script share a pin.
	batchDelay = 200 * time.Millisecond
	// While MFS keeps changing, its roots are pinned between minInterval and maxInterval apart. Each
	// costs log writes to pin it, to mark it as replaced and to remove it.
	minInterval = time.Second
	maxInterval = 15 * time.Second
	// Reading the root locks MFS, so the interval is at least readFactor times as long as that took.
	readFactor = 5
	// The holders of the previous root are asked every holderPoll, and have holderTimeout to answer.
	holderPoll    = 250 * time.Millisecond
	holderTimeout = 500 * time.Millisecond
)

// reading is the outcome of reading the MFS root.
type reading struct {
	root  cid.Cid
	began time.Time
	took  time.Duration
}

func (k *Keeper) readRoot(ctx context.Context) (cid.Cid, error) {
	began := time.Now()
	root, err := k.node.Files(ctx)
	k.last.Store(&reading{root, began, time.Since(began)})
	return root, err
}

// pace waits until a change should be pinned. A holder that has completed the previous root fetches only
// the difference, and any other traverses the entire tree. Without waiting for them, the holders of a large
// tree that had once fallen behind would complete no root until the changes end.
func (k *Keeper) pace(ctx context.Context) {
	backoff.Sleep(ctx, batchDelay)
	if last := k.last.Load(); last != nil {
		ctx, cancel := context.WithDeadline(ctx, last.began.Add(maxInterval))
		defer cancel()
		wait := max(minInterval, readFactor*last.took) - time.Since(last.began)
		for backoff.Sleep(ctx, wait) && last.root.Defined() && k.beingFetched(ctx, last.root) {
			wait = holderPoll
		}
	}
	select {
	case <-k.node.FilesChanged(): // the root that is read next includes these changes
	default:
	}
}

// beingFetched reports whether a holder is known to be working on root.
func (k *Keeper) beingFetched(ctx context.Context, root cid.Cid) bool {
	ctx, cancel := context.WithTimeout(ctx, holderTimeout)
	defer cancel()
	status, err := k.cluster.Status(ctx, api.NewCid(root), false)
	holders := copies.In(status)
	return err == nil && holders.Fetching+holders.Waiting > 0
}
