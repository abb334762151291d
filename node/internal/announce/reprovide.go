package announce

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/ipfs/boxo/provider"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"
	"github.com/multiformats/go-multihash"
	"go.uber.org/fx"

	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

// abandonedAfter ends a listing whose reader has stopped. Kubo does not cancel one if it cannot store the
// keys, and an open query keeps the database from deleting obsolete files.
const abandonedAfter = 6 * time.Hour

// A Source lists CIDs to announce, in bounded memory. It may repeat them, and may continue after an error.
type Source func(context.Context) iter.Seq2[cid.Cid, error]

// Cycle is what a node announces in each reprovide cycle.
type Cycle struct {
	Sources []Source
	// WithKubo appends the CIDs of Kubo's own strategy. Only "all" streams; the others load every pin.
	WithKubo bool
	Denied   *denylist.Lists // may be nil
	Logger   *slog.Logger
}

// RegisterReprovider replaces Kubo's list of CIDs by the Cycle of a node's repository, unless that is nil. Call it
// from an init function; it applies to all nodes in the process.
func RegisterReprovider(cycleOf func(repo.Repo) *Cycle) {
	core.RegisterFXOptionFunc(func(node core.FXNodeInfo) ([]fx.Option, error) {
		return append(node.FXOptions, fx.Decorate(func(n providerDeps) provider.KeyChanFunc {
			if cycle := cycleOf(n.Repo); cycle != nil && n.Known != nil {
				keys, stop := cycle.keys(n.Known)
				n.Lifecycle.Append(fx.StopHook(stop)) // runs after the provider has closed, and before the repository does
				return keys
			}
			return n.Known
		})), nil
	})
}

type providerDeps struct {
	fx.In
	Lifecycle fx.Lifecycle
	Repo      repo.Repo
	Known     provider.KeyChanFunc `optional:"true"` // nil if the node does not announce
}

// keys returns a function that lists a cycle. stop ends the listings and waits for them.
func (y *Cycle) keys(known provider.KeyChanFunc) (_ provider.KeyChanFunc, stop func()) {
	var listing sync.RWMutex
	stopped, cancelAll := context.WithCancel(context.Background())
	stop = func() {
		cancelAll()
		listing.Lock()
		defer listing.Unlock()
	}
	return func(ctx context.Context) (_ <-chan cid.Cid, err error) {
		ctx, cancel := context.WithCancel(ctx)
		var rest <-chan cid.Cid // closed when ctx ends
		if y.WithKubo {
			if rest, err = known(ctx); err != nil {
				cancel()
				return nil, err
			}
		}
		all := make(chan cid.Cid, 256)
		go func() {
			defer close(all)
			defer cancel()
			defer context.AfterFunc(stopped, cancel)()
			listing.RLock()
			defer listing.RUnlock()
			if stopped.Err() != nil || !y.sendSources(ctx, all) || rest == nil {
				return
			}
			for c := range rest {
				if !y.send(ctx, all, c) {
					return
				}
			}
		}()
		return all, nil
	}, stop
}

// sendSources reports whether to continue. What a source cannot list waits for the next cycle.
func (y *Cycle) sendSources(ctx context.Context, to chan<- cid.Cid) bool {
	for _, source := range y.Sources {
		logged := false
		for c, err := range source(ctx) {
			if ctx.Err() != nil || err == nil && !y.send(ctx, to, c) {
				return false
			}
			if err != nil && !logged {
				y.Logger.Warn("cannot list all CIDs to announce; the next cycle tries again", "err", err)
				logged = true
			}
		}
	}
	return true
}

// Allowed reports whether a CID may be announced. Identity CIDs may not: they need no provider, and
// they contain their block, so the one that pins MFS would reveal the link to all of a node's files.
func Allowed(c cid.Cid) bool { return c.Prefix().MhType != multihash.IDENTITY }

// send sends c if it may be announced, and reports whether to continue.
func (y *Cycle) send(ctx context.Context, to chan<- cid.Cid, c cid.Cid) bool {
	if !Allowed(c) || isDenied(y.Denied, c) {
		return true
	}
	select {
	case to <- c:
		return true
	case <-ctx.Done():
	case <-time.After(abandonedAfter):
	}
	return false
}
