package collecting

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// stepInterval is how often GC progress is reported. The reports also keep the connection alive
// during the mark phase, which can take minutes.
const stepInterval = time.Second

// Node is this peer's IPFS node.
type Node interface {
	GC(ctx context.Context, removed func(api.RepoGCKey)) error
}

// Remote runs GC on another peer.
type Remote interface {
	CollectGarbage(ctx context.Context, to peer.ID, removed func(api.RepoGCKey)) error
}

// Monitor sends this peer's report to the leader and returns the leader's view of all peers.
type Monitor interface {
	Report(ctx context.Context) error
	View() []api.PeerView
}

// Guard delays GC while pins that are not complete yet may need the blocks that it would remove.
type Guard interface {
	// Await is called before a GC. err says why some garbage must be kept, and proceed whether the GC
	// should still run because it can remove the rest.
	Await(ctx context.Context) (proceed bool, err error)
}

// Deps are the dependencies of a Collector.
type Deps struct {
	Self    peer.ID
	Name    string // this peer's name
	Node    Node
	Remote  Remote
	Monitor Monitor
	Peers   *peers.Peers
	Logger  *slog.Logger
	Guard   Guard // nil: GC never waits
}

// Collector runs GC on this peer and coordinates it across the cluster.
type Collector struct {
	deps   Deps
	active activeRuns
}

// New returns the Collector of one peer. It starts nothing.
func New(deps Deps) *Collector { return &Collector{deps: deps} }

// RepoGC runs GC on every member in turn, or only on this peer if local is set. It first yields one
// waiting step per member, in order, and then the running member's progress every second. A failure
// on one member does not stop the others.
//
// If ctx is cancelled or the caller stops iterating, the running GC stops and no other starts. A
// new call begins with the first member again.
func (c *Collector) RepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error] {
	return func(yield func(api.RepoGCStep, error) bool) {
		members := []peer.ID{c.deps.Self}
		if !local {
			members = c.deps.Peers.Members()
		}
		for _, member := range members {
			if !yield(api.RepoGCStep{Peer: member, PeerName: c.nameOf(member), State: api.GCWaiting}, nil) {
				return
			}
		}
		for _, member := range members {
			if !c.streamSteps(ctx, member, yield) {
				return
			}
			if err := ctx.Err(); err != nil {
				yield(api.RepoGCStep{}, err)
				return
			}
		}
	}
}

func (c *Collector) nameOf(member peer.ID) string {
	if member == c.deps.Self {
		return c.deps.Name
	}
	return c.deps.Peers.NameOf(member)
}

// streamSteps runs GC on one member and yields its progress. It returns false if yield does.
func (c *Collector) streamSteps(ctx context.Context, member peer.ID, yield func(api.RepoGCStep, error) bool) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	progress := &gcProgress{step: api.RepoGCStep{Peer: member, PeerName: c.nameOf(member), State: api.GCCollecting}}
	if !yield(progress.take(), nil) {
		return false
	}
	done := make(chan error, 1)
	go func() { done <- c.collectAt(ctx, member, progress.add) }()
	tick := time.NewTicker(stepInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if !yield(progress.take(), nil) {
				cancel()
				<-done
				return false
			}
		case err := <-done:
			last := progress.take()
			last.State = api.GCDone
			if err != nil {
				last.State, last.Error = api.GCFailed, err.Error()
			}
			return yield(last, nil)
		}
	}
}

func (c *Collector) collectAt(ctx context.Context, member peer.ID, removed func(api.RepoGCKey)) error {
	if member == c.deps.Self {
		return c.CollectGarbage(ctx, removed)
	}
	// The user has ordered work for this member, so a skip is a failure, and a delay is expected.
	if err := c.deps.Peers.Reachable(member); err != nil && !errors.Is(err, sickness.ErrTimedOut) {
		return err
	}
	return c.deps.Remote.CollectGarbage(ctx, member, removed)
}

// CollectGarbage runs GC on this peer and calls removed for each block. The error has code
// unavailable if garbage was kept for pending pins.
func (c *Collector) CollectGarbage(ctx context.Context, removed func(api.RepoGCKey)) error {
	proceed, kept := c.await(ctx)
	if !proceed {
		return kept
	}
	end := c.active.begin()
	err := cmp.Or(c.deps.Node.GC(ctx, removed), kept)
	end()
	// Report the freed space now, so that an add right after the GC is not refused.
	if reportErr := c.deps.Monitor.Report(ctx); reportErr != nil {
		c.deps.Logger.Debug("cannot report the free space to the leader after GC", "err", reportErr)
	}
	return err
}

func (c *Collector) await(ctx context.Context) (proceed bool, err error) {
	if c.deps.Guard == nil {
		return true, nil
	}
	return c.deps.Guard.Await(ctx)
}

// LocalRepoGC runs GC on this peer and returns the result at once, for callers that cannot stream it.
func (c *Collector) LocalRepoGC(ctx context.Context) (api.RepoGC, error) {
	var keys api.GCKeys
	err := c.CollectGarbage(ctx, func(key api.RepoGCKey) { keys.Add(key) })
	return api.RepoGC{Peer: c.deps.Self, PeerName: c.deps.Name, Keys: keys.Take()}, err
}

// gcProgress accumulates removed blocks between two progress reports. GC must not wait for a slow
// caller, because writers wait for the GC.
type gcProgress struct {
	mu   sync.Mutex
	step api.RepoGCStep
	keys api.GCKeys // blocks removed since the last progress report
}

func (t *gcProgress) add(key api.RepoGCKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if key.Error == "" {
		t.step.Blocks++
		t.step.Bytes += key.Size
	}
	t.keys.Add(key)
}

func (t *gcProgress) take() api.RepoGCStep {
	t.mu.Lock()
	defer t.mu.Unlock()
	step := t.step
	step.Keys = t.keys.Take()
	return step
}
