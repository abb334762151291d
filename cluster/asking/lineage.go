package asking

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/state"
)

// LineageNode traverses DAGs in this peer's IPFS repository.
type LineageNode interface {
	Has(ctx context.Context, cids []cid.Cid) ([]bool, error)
	Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error
}

// LineageRemote runs a descendant query on another peer.
type LineageRemote interface {
	Below(ctx context.Context, to peer.ID, q api.BelowQuery) iter.Seq2[api.Below, error]
}

// Lineage finds indirectly pinned blocks: the descendants of recursive pins. Only the holders know
// them, and must traverse their pins, reading every block that has links.
type Lineage struct {
	cfg      Config
	state    *state.Pinset
	node     LineageNode
	remote   LineageRemote
	peers    *peers.Peers
	listSlot chan struct{} // allows one full listing at a time, to leave capacity for searches

	mu          sync.Mutex
	recentRoots []cid.Cid // roots that matched recent searches, most recent last
}

// NewLineage returns the service that finds blocks pinned indirectly, as descendants of a pin.
func NewLineage(cfg Config, pinset *state.Pinset, node LineageNode, remote LineageRemote, others *peers.Peers) *Lineage {
	return &Lineage{cfg: cfg, state: pinset, node: node, remote: remote, peers: others, listSlot: make(chan struct{}, 1)}
}

// Above returns, for each block, a recursive pin that has it as a descendant, or an undefined CID
// if there is none. The peers search in parallel.
func (c *Lineage) Above(ctx context.Context, sought []api.Cid) ([]api.Cid, error) {
	return c.above(ctx, api.BelowQuery{Sought: sought})
}

// AboveIn returns, for each block, a pin of the namespace that has it as a descendant; see Above.
func (c *Lineage) AboveIn(ctx context.Context, namespace string, sought []api.Cid) ([]api.Cid, error) {
	return c.above(ctx, api.BelowQuery{Sought: sought, Namespace: namespace})
}

// above returns, for each block in q.Sought, a pin selected by q that has it as a descendant.
func (c *Lineage) above(ctx context.Context, q api.BelowQuery) ([]api.Cid, error) {
	sought := q.Sought
	ancestors, left := make([]api.Cid, len(sought)), len(sought)
	var failed error
	for item, err := range c.queryPeers(ctx, q) {
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		for i, one := range sought {
			if one.Equals(item.Cid.Cid) && !ancestors[i].Defined() {
				ancestors[i] = item.Root
				left--
			}
		}
		if left == 0 {
			return ancestors, nil
		}
	}
	return ancestors, errors.Join(failed, ctx.Err())
}

// Below streams all indirectly pinned blocks that are not pins themselves. Duplicates are
// suppressed within a bounded window, so a very long listing may repeat a block.
func (c *Lineage) Below(ctx context.Context) iter.Seq2[api.Cid, error] { return c.BelowIn(ctx, "") }

// BelowIn streams the blocks that the pins of one namespace keep indirectly; see Below.
func (c *Lineage) BelowIn(ctx context.Context, namespace string) iter.Seq2[api.Cid, error] {
	return func(yield func(api.Cid, error) bool) {
		var reported recentSet
		for item, err := range c.queryPeers(ctx, api.BelowQuery{Among: c.reachableMembers(), Namespace: namespace}) {
			pinned := false
			if err == nil {
				if !reported.add(item.Cid.Cid) {
					continue
				}
				_, pinned, err = pinIn(c.state, namespace, item.Cid.Cid)
			}
			if !pinned && !yield(item.Cid, err) || err != nil {
				return
			}
		}
	}
}

// reachableMembers omits members that are down. Their pins have other holders or soon will.
func (c *Lineage) reachableMembers() []peer.ID {
	return slices.DeleteFunc(c.peers.Members(), func(id peer.ID) bool { return id != c.cfg.Self && c.peers.Reachable(id) != nil })
}

// queryPeers sends q to all reachable members and yields the results as they arrive.
func (c *Lineage) queryPeers(ctx context.Context, q api.BelowQuery) iter.Seq2[api.Below, error] {
	type answer struct {
		item api.Below
		err  error
	}
	return func(yield func(api.Below, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		answers := make(chan answer)
		for _, member := range c.reachableMembers() {
			wg.Go(func() {
				items := c.LocalBelow
				if member != c.cfg.Self {
					items = func(ctx context.Context, q api.BelowQuery) iter.Seq2[api.Below, error] {
						return c.remote.Below(ctx, member, q)
					}
				}
				for item, err := range items(ctx, q) {
					select {
					case answers <- answer{item, err}:
					case <-ctx.Done():
						return
					}
				}
			})
		}
		go func() {
			wg.Wait()
			close(answers)
		}()
		for a := range answers {
			if !yield(a.item, a.err) {
				return
			}
		}
	}
}

// LocalBelow answers q from this peer's pins. A search ends once every sought block that is stored
// here has been found.
func (c *Lineage) LocalBelow(ctx context.Context, q api.BelowQuery) iter.Seq2[api.Below, error] {
	return func(yield func(api.Below, error) bool) {
		more := true
		visit := func(root, below cid.Cid) bool {
			more = yield(api.Below{Cid: api.NewCid(below), Root: api.NewCid(root)}, nil)
			return more
		}
		var err error
		if len(q.Sought) > 0 {
			err = c.search(ctx, q, visit)
		} else {
			err = c.list(ctx, q, visit)
		}
		if err != nil && more {
			yield(api.Below{}, err)
		}
	}
}

// newPinAge is how long every holder lists a pin. A write is acknowledged before all of them have it.
const newPinAge = 10 * time.Minute

// now returns the agreed time, or this peer's if it knows of no others.
func (c *Lineage) now() time.Time {
	if c.peers == nil {
		return time.Now()
	}
	return c.peers.Now()
}

// list visits the descendants of new pins, and of those for which this peer is the first holder in q.Among.
func (c *Lineage) list(ctx context.Context, q api.BelowQuery, visit func(root, below cid.Cid) bool) error {
	select {
	case c.listSlot <- struct{}{}:
		defer func() { <-c.listSlot }()
	case <-ctx.Done():
		return ctx.Err()
	}
	now := c.now()
	wanted := func(pin api.Pin) bool {
		return now.Sub(pin.LastRequested()) < newPinAge || c.isFirstHolder(pin, q.Among)
	}
	more := true
	err := c.node.Below(ctx, c.roots(ctx, q.Namespace, wanted), func(root, below cid.Cid) bool {
		more = visit(root, below)
		return more
	})
	if err != nil || !more {
		return err
	}
	return c.belowShards(ctx, q.Namespace, wanted, visit)
}

// search finds the local pins that contain the sought blocks. A block that is not stored here
// cannot belong to one, unless that is erasure-coded.
func (c *Lineage) search(ctx context.Context, q api.BelowQuery, visit func(root, below cid.Cid) bool) error {
	cids := make([]cid.Cid, 0, len(q.Sought))
	for _, one := range q.Sought {
		cids = append(cids, one.Cid)
	}
	has, err := c.node.Has(ctx, cids)
	if err != nil {
		return err
	}
	left, absent := map[cid.Cid]bool{}, []cid.Cid(nil)
	for i, one := range cids {
		if has[i] {
			left[one] = true
		} else {
			absent = append(absent, one)
		}
	}
	if len(left) == 0 {
		return c.searchShards(ctx, q.Namespace, left, absent, visit)
	}
	wanted := func(pin api.Pin) bool { return !q.Whole || pin.Mode == api.ModeRecursive }
	more := true
	err = c.node.Below(ctx, c.roots(ctx, q.Namespace, wanted), func(root, below cid.Cid) bool {
		if !left[below] {
			return true
		}
		delete(left, below)
		c.rememberRoot(root)
		more = visit(root, below)
		return more && len(left) > 0
	})
	if err != nil || !more {
		return err
	}
	return c.searchShards(ctx, q.Namespace, left, absent, visit)
}

// roots yields this peer's pins that can have descendants. Recent matches come first, because
// lookups tend to stay in one directory; then the newest pins, which are requested most. MFS roots
// are skipped: their content is kept but does not count as pinned.
func (c *Lineage) roots(ctx context.Context, namespace string, wanted func(api.Pin) bool) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		eligible := func(pin api.Pin) bool {
			pin = asPlaced(pin)
			return pin.Mode != api.ModeDirect && !pin.IsFiles() && !pin.RootOnly() && pin.Cid.Type() != cid.Raw && pin.AllocatedTo(c.cfg.Self) && wanted(pin)
		}
		c.mu.Lock()
		found := slices.Clone(c.recentRoots)
		c.mu.Unlock()
		for _, root := range slices.Backward(found) {
			pin, exists, err := pinIn(c.state, namespace, root)
			if (err != nil || exists && eligible(pin)) && !yield(pin, err) || err != nil {
				return
			}
		}
		for pin, err := range c.state.Newest(ctx, api.PinFilter{Types: []api.PinType{api.TypeData}, Peer: c.cfg.Self, Namespace: namespace}) {
			if (err != nil || eligible(pin)) && !yield(pin, err) || err != nil {
				return
			}
		}
	}
}

// maxRecentRoots is the number of recent matches that are searched first.
const maxRecentRoots = 16

func (c *Lineage) rememberRoot(root cid.Cid) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recentRoots = append(slices.DeleteFunc(c.recentRoots, func(one cid.Cid) bool { return one == root }), root)
	c.recentRoots = c.recentRoots[max(0, len(c.recentRoots)-maxRecentRoots):]
}

// isFirstHolder reports whether this peer is the first holder of pin in among.
func (c *Lineage) isFirstHolder(pin api.Pin, among []peer.ID) bool {
	i := slices.IndexFunc(among, pin.AllocatedTo)
	return i >= 0 && among[i] == c.cfg.Self
}

// recentSet is a set of recently seen CIDs that uses at most 50 MB.
type recentSet struct{ newer, older map[cid.Cid]struct{} }

const recentSetGeneration = 256 << 10

// add inserts c and reports whether it was new.
func (r *recentSet) add(c cid.Cid) bool {
	_, newer := r.newer[c]
	_, older := r.older[c]
	if newer || older {
		return false
	}
	if r.newer == nil || len(r.newer) >= recentSetGeneration {
		r.older, r.newer = r.newer, map[cid.Cid]struct{}{}
	}
	r.newer[c] = struct{}{}
	return true
}
