package collecting

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// longest is for how long a peer that collects garbage keeps others from it: one that hangs
// must not fill their disks.
const longest = time.Hour

// Turn begins a collection of garbage by the clock, and returns what ends it; nil: another
// peer collects, no leader answers or pending pins may need the garbage, and this one is to try again in a minute or so. A collection
// keeps the disk busy, and writers wait while it removes blocks: they shall find others. urgent:
// this one's disk is full, which waits for no other.
//
// A peer first reports that it collects, and then looks at what the leader knows: of two that
// do so at once, the one whose report came second sees the first. One that no leader hears
// tries again, too: its collection would be refused, and count as one that was in vain.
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

// takeTurn is Turn without the wait for pending pins.
func (c *Collector) takeTurn(ctx context.Context, urgent bool) (end func()) {
	other := collects(c.deps.Monitor.View(), c.deps.Self)
	if other == "" || urgent {
		end = c.own.begin()
		if unheard := c.deps.Monitor.Report(ctx); unheard != nil {
			end()
			c.deps.Logger.Debug("garbage is collected later, as no leader answers", "err", unheard)
			return nil
		}
		if other = collects(c.deps.Monitor.View(), c.deps.Self); other == "" || urgent {
			return end
		}
		end()
		_ = c.deps.Monitor.Report(ctx) // the next one by the clock says so, too
	}
	c.deps.Logger.Debug("garbage is collected later, as another peer collects", "peer", other)
	return nil
}

// Collecting is for how long this peer has been collecting garbage; 0: it is not.
func (c *Collector) Collecting() time.Duration { return c.own.time() }

// collects is another peer that collects garbage, and for which a collection by the clock
// waits; "": there is none.
func collects(views []api.PeerView, self peer.ID) peer.ID {
	for _, v := range views {
		if v.Report.Peer != self && v.Report.Collecting > 0 && v.Report.Collecting < longest && (v.State == api.PeerUp || v.State == api.PeerSuspect) {
			return v.Report.Peer
		}
	}
	return ""
}

// collections are those of this peer that are at work.
type collections struct {
	mu    sync.Mutex
	count int
	since time.Time // when the first of them began
}

func (w *collections) begin() (end func()) {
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

func (w *collections) time() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count == 0 {
		return 0
	}
	return max(time.Since(w.since), 1) // it has just begun
}
