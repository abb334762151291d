package collecting

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxTurn is how long one peer's GC can delay the others', so that a hung GC cannot fill their disks.
const maxTurn = time.Hour

// Turn asks for this peer's turn to run a scheduled GC and returns a function that ends the turn.
// It returns nil if another peer is running GC, no leader answers, or pending pins may need the
// garbage; try again in about a minute. Peers take turns because GC loads the disk and blocks
// writes, which should find other peers free. urgent, for a full disk, does not wait for other peers.
//
// A peer reports its GC to the leader and then reads the leader's view, so of two peers that start
// together the second sees the first. Without a leader the GC would be refused and recorded as
// having freed nothing, so the peer waits.
func (c *Collector) Turn(ctx context.Context, urgent bool) (end func()) {
	if end = c.takeTurn(ctx, urgent); end == nil {
		return nil
	}
	proceed, kept := c.await(ctx)
	if kept != nil && ctx.Err() == nil {
		c.deps.Logger.Info("periodic garbage collection is deferred", "partly", proceed, "reason", kept)
	}
	if !proceed {
		end()
		return nil
	}
	return end
}

// takeTurn announces a GC to the leader and returns the function that ends it. It returns nil if no
// leader answers or, unless urgent, if another peer is running GC.
func (c *Collector) takeTurn(ctx context.Context, urgent bool) (end func()) {
	other := otherCollector(c.deps.Monitor.View(), c.deps.Self)
	if other == "" || urgent {
		end = c.active.begin()
		if reportErr := c.deps.Monitor.Report(ctx); reportErr != nil {
			end()
			c.deps.Logger.Debug("GC postponed: no leader answers", "err", reportErr)
			return nil
		}
		if other = otherCollector(c.deps.Monitor.View(), c.deps.Self); other == "" || urgent {
			return end
		}
		end()
		_ = c.deps.Monitor.Report(ctx) // on failure, the next periodic report releases the turn
	}
	c.deps.Logger.Debug("GC postponed: another peer is running GC", "peer", other)
	return nil
}

// Collecting returns how long this peer has been running GC, or 0 if it is not.
func (c *Collector) Collecting() time.Duration { return c.active.duration() }

// otherCollector returns another peer whose running GC delays a scheduled one, or "".
func otherCollector(views []api.PeerView, self peer.ID) peer.ID {
	for _, v := range views {
		if v.Report.Peer != self && v.Report.Collecting > 0 && v.Report.Collecting < maxTurn &&
			(v.State == api.PeerUp || v.State == api.PeerSuspect) {
			return v.Report.Peer
		}
	}
	return ""
}

// activeRuns counts this peer's running GCs.
type activeRuns struct {
	mu    sync.Mutex
	count int
	since time.Time // since when at least one GC has been running
}

func (w *activeRuns) begin() (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count == 0 {
		w.since = time.Now()
	}
	w.count++
	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.count--
	})
}

func (w *activeRuns) duration() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count == 0 {
		return 0
	}
	return max(time.Since(w.since), 1) // 0 would mean that none is running
}
