package node

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestGCDue(t *testing.T) {
	const gib = 1 << 30
	half, nearlyFull, whole := repoUsage{50 * gib, 50 * gib}, repoUsage{91 * gib, 9 * gib}, repoUsage{100 * gib, 0}
	before := lastGC{sizeAfter: 99*gib + gib/2}
	for _, tc := range []struct {
		name     string
		last     lastGC
		now      repoUsage
		idle     time.Duration
		littered bool
		want     bool
	}{
		{"there is room", lastGC{}, half, 24 * time.Hour, true, false},
		{"little room, and the time has not come", lastGC{}, nearlyFull, 59 * time.Minute, true, false},
		{"little room", lastGC{}, nearlyFull, time.Hour, false, true},
		{"little room, and all was needed a little ago", lastGC{sizeAfter: 90*gib + gib/2}, nearlyFull, 24 * time.Hour, true, false},
		{"little room, and it has grown since", lastGC{sizeAfter: 90 * gib}, nearlyFull, time.Hour, false, true},
		{"no room, just started", lastGC{}, whole, time.Minute, false, true},
		{"no room, all was needed, nothing has changed", before, whole, 24 * time.Hour, false, false},
		{"no room, all was needed, there is new garbage", before, whole, time.Minute, true, true},
		{"no room, the last one was in vain", lastGC{sizeAfter: before.sizeAfter, backoff: minGCBackoff}, whole, minGCBackoff - 1, true, false},
		{"no room, the last one was in vain a while ago", lastGC{sizeAfter: before.sizeAfter, backoff: minGCBackoff}, whole, minGCBackoff, true, true},
		{"no room, the last one took long", lastGC{sizeAfter: before.sizeAfter, took: 10 * time.Minute}, whole, 29 * time.Minute, true, false},
		{"no room, the last one took long, a while ago", lastGC{sizeAfter: before.sizeAfter, took: 10 * time.Minute}, whole, 30 * time.Minute, true, true},
	} {
		if got := tc.last.due(tc.now, 90, tc.idle, time.Hour, false, tc.littered); got != tc.want {
			t.Errorf("%s: due is %v", tc.name, got)
		}
	}
	vain := lastGC{sizeAfter: before.sizeAfter, took: time.Second, backoff: maxGCBackoff}
	if !vain.due(whole, 90, 3*time.Second, time.Hour, true, false) || vain.due(whole, 90, 2*time.Second, time.Hour, true, false) {
		t.Error("after an unpin on a full disk, only the duration of the last run should count")
	}
}

// GC backs off on a full disk that has no garbage.
func TestGCBackoff(t *testing.T) {
	full := repoUsage{1000, 0}
	var last lastGC
	var rests []time.Duration
	for range 6 {
		last = last.next(full, repoUsage{995, 5}, time.Second, time.Hour, nil)
		rests = append(rests, last.backoff/time.Second)
	}
	if want := []time.Duration{10, 20, 40, 80, 160, 300}; !slices.Equal(rests, want) || last.sizeAfter != 995 {
		t.Errorf("rests %v, left %d", rests, last.sizeAfter)
	}
	if failed := last.next(full, repoUsage{}, time.Second, time.Hour, errors.New("it is busy")); failed.backoff != maxGCBackoff || failed.sizeAfter != 995 {
		t.Errorf("after a failure: %+v", failed)
	}
	if good := last.next(full, repoUsage{900, 100}, time.Second, time.Hour, nil); good.backoff != 0 || good.sizeAfter != 900 {
		t.Errorf("after a good one: %+v", good)
	}
}

// Scheduled GC waits for Config.Turn, and ends its turn when it is done.
func TestGCWaitsForTurn(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	c.GCPeriod, c.GCWatermark, c.StorageMax = time.Millisecond, 1, 64<<20
	garbage := rawBlock(t, make([]byte, 1<<20))
	requested, there, ended := 0, make(chan struct{}), make(chan struct{}, 1)
	c.Turn = func(ctx context.Context, urgent bool) func() {
		if urgent {
			t.Error("there is space")
		}
		select {
		case <-there:
		case <-ctx.Done():
			return nil
		}
		if requested++; requested < 3 {
			return nil
		}
		return func() {
			select {
			case ended <- struct{}{}:
			default:
			}
		}
	}
	n := start(t, c)
	if err := n.PutBlocks(ctx, []blocks.Block{garbage}); err != nil {
		t.Fatal(err)
	}
	close(there)
	select {
	case <-ended:
	case <-ctx.Done():
		t.Fatal("nothing is collected")
	}
	if _, err := n.LocalBlock(ctx, garbage.Cid()); api.CodeOf(err) != api.CodeNotFound || requested < 3 {
		t.Errorf("asked %d times, then %v", requested, err)
	}
}

// A disk at its reserve is collected at once, and not again until there may be garbage.
func TestFullDiskIsUrgent(t *testing.T) {
	c := testConfig(t)
	c.Reserve = 1 << 60 // no free space
	n := start(t, c)
	now, err := n.gc.usage(testContext(t))
	if err != nil || !now.full() || now.used == 0 {
		t.Fatalf("%+v, %v", now, err)
	}
	if !(lastGC{}).due(now, 90, 0, time.Hour, false, false) || (lastGC{sizeAfter: now.used}).due(now, 90, 24*time.Hour, time.Hour, false, false) {
		t.Errorf("of %+v all may be needed, or not", now)
	}
}
