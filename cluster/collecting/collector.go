package collecting

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
)

// stepTime is between two steps of a peer that collects. It also keeps a connection in use
// while the peer looks for what it must keep, which can take minutes.
const stepTime = time.Second

// Node is this peer's IPFS node.
type Node interface {
	GC(ctx context.Context, removed func(api.RepoGCKey)) error
}

// Remote asks other peers to collect theirs.
type Remote interface {
	CollectGarbage(ctx context.Context, to peer.ID, removed func(api.RepoGCKey)) error
}

// Monitor tells the leader of this peer, and what the leader knows of all.
type Monitor interface {
	Report(ctx context.Context) error
	View() []api.PeerView
}

// Guard delays GC while pending pins may need unpinned blocks.
type Guard interface {
	// Await precedes a GC. The error says why garbage is kept, and proceed whether the GC
	// should run nevertheless, because it can remove some.
	Await(ctx context.Context) (proceed bool, err error)
}

// Deps are what a Collector works with.
type Deps struct {
	Self    peer.ID
	Name    string // this peer's
	Node    Node
	Remote  Remote
	Monitor Monitor
	Peers   *peers.Peers
	Logger  *slog.Logger
	Guard   Guard // nil: GC never waits
}

// Collector collects the garbage of this peer, and has others collect theirs.
type Collector struct {
	deps Deps
	own  collections
}

// New returns the collector of one peer; it starts nothing.
func New(deps Deps) *Collector { return &Collector{deps: deps} }

// RepoGC has every member collect its garbage, one after the other, or only this one, and
// yields how it goes: at first who waits, in the order of their turns, then each second how
// far the one is that collects. A peer that fails does not keep the others from theirs.
//
// When ctx ends or nobody wants further steps, the peer at work stops, and those after it do
// not begin. What was removed is gone; a new call begins with the first peer again, which is
// done soon.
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
			if !c.follow(ctx, member, yield) {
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

// follow yields the steps of one member until it is done. false: nobody wants more.
func (c *Collector) follow(ctx context.Context, member peer.ID, yield func(api.RepoGCStep, error) bool) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sum := &tally{step: api.RepoGCStep{Peer: member, PeerName: c.nameOf(member), State: api.GCCollecting}}
	if !yield(sum.take(), nil) {
		return false
	}
	done := make(chan error, 1)
	go func() { done <- c.collectAt(ctx, member, sum.add) }()
	tick := time.NewTicker(stepTime)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if !yield(sum.take(), nil) {
				cancel()
				<-done
				return false
			}
		case err := <-done:
			last := sum.take()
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
	if err := c.deps.Peers.Reachable(member); err != nil {
		return err
	}
	return c.deps.Remote.CollectGarbage(ctx, member, removed)
}

// CollectGarbage collects garbage on this peer, and tells of each block as it goes. The error
// is unavailable if garbage was kept for pending pins.
func (c *Collector) CollectGarbage(ctx context.Context, removed func(api.RepoGCKey)) error {
	proceed, kept := c.await(ctx)
	if !proceed {
		return kept
	}
	end := c.own.begin()
	err := cmp.Or(c.deps.Node.GC(ctx, removed), kept)
	end()
	// An add that comes right after shall not be refused for want of the space
	// that has just become free.
	if unheard := c.deps.Monitor.Report(ctx); unheard != nil {
		c.deps.Logger.Debug("the leader does not know of the free space yet", "err", unheard)
	}
	return err
}

func (c *Collector) await(ctx context.Context) (proceed bool, err error) {
	if c.deps.Guard == nil {
		return true, nil
	}
	return c.deps.Guard.Await(ctx)
}

// LocalRepoGC collects garbage on this peer for one of an older version, which is told when
// all is done.
func (c *Collector) LocalRepoGC(ctx context.Context) (api.RepoGC, error) {
	var keys api.GCKeys
	err := c.CollectGarbage(ctx, func(key api.RepoGCKey) { keys.Add(key) })
	return api.RepoGC{Peer: c.deps.Self, PeerName: c.deps.Name, Keys: keys.Take()}, err
}

// tally sums up what a peer removes until somebody is told: no collection waits for who
// follows it, as everybody else would wait for the collection.
type tally struct {
	mu   sync.Mutex
	step api.RepoGCStep
	keys api.GCKeys // since the last step
}

func (t *tally) add(key api.RepoGCKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if key.Error == "" {
		t.step.Blocks++
		t.step.Bytes += key.Size
	}
	t.keys.Add(key)
}

func (t *tally) take() api.RepoGCStep {
	t.mu.Lock()
	defer t.mu.Unlock()
	step := t.step
	step.Keys = t.keys.Take()
	return step
}
