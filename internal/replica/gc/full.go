package gc

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
)

// rootTimeout is how long a full disk waits for a member to say which roots it has.
const rootTimeout = 3 * time.Second

// short reports whether a disk on which the caller frees space is nearly full.
func (g *Guard) short(ctx context.Context) bool {
	if g.deps.Node != nil {
		full, err := nearlyFull(ctx, g.deps.Node)
		return full && err == nil
	}
	return slices.ContainsFunc(g.deps.View(), func(v api.PeerView) bool {
		return (g.deps.forAllPeers || v.Report.Peer == g.deps.self) && isSound(v) && v.Report.FreeBytes < minFree
	})
}

func isSound(v api.PeerView) bool {
	return v.State == api.PeerUp && v.Sick == nil && v.Report.NodeError == ""
}

// rootless returns the pins without a copy of which no member has even the root, apart from those that are down or sick.
func (g *Guard) rootless(ctx context.Context, pins []api.Pin, infos map[cid.Cid]copies.Reports) map[cid.Cid]bool {
	var roots []api.Cid
	absent := map[cid.Cid]bool{}
	for _, pin := range pins {
		if reports := infos[pin.Cid.Cid]; !reports.HasCopy() && !reports.Any(func(h copies.Holder) bool { return h.Blocks > 0 }) {
			roots, absent[pin.Cid.Cid] = append(roots, pin.Cid), true
		}
	}
	if len(roots) == 0 || g.deps.Members == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, rootTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	views := g.deps.View()
	for _, member := range g.deps.Members.Up() {
		sound := slices.ContainsFunc(views, func(v api.PeerView) bool { return v.Report.Peer == member && isSound(v) })
		asking.Go(func() {
			has, err := g.deps.Members.At(member).Has(ctx, roots)
			mu.Lock()
			defer mu.Unlock()
			for i, root := range roots {
				if err != nil && sound || err == nil && i < len(has) && has[i] {
					delete(absent, root.Cid)
				}
			}
		})
	}
	asking.Wait()
	return absent
}

// yield keeps less for the pending pins, because the disk is full.
func (g *Guard) yield() {
	var saved uint64
	if g.horizon() == 0 {
		saved = g.deps.Saved.read()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	in := &g.incomplete
	if in.horizon == 0 && in.seen > 0 && !in.awaitsShards() {
		in.deriveHorizon(saved)
	}
	if in.horizon > 0 && in.horizon < in.target {
		in.releaseOthers()
	}
}

// releaseOthers stops keeping what was unpinned only in namespaces without a pending pin. A shard goes with its pin,
// and stays if that is unknown.
func (in *incomplete) releaseOthers() {
	own, known := in.ownChanges()
	if !known {
		return
	}
	others, err := in.changedIn(api.AllNamespaces)
	if err != nil {
		return
	}
	in.release(func(c cid.Cid, _ uint64) bool {
		root, isShard := in.rootOf[c]
		return (others[c] || isShard) && !own[c] && !own[root]
	})
}

// ownChanges returns the pins that have changed since the horizon for a namespace with a pending pin. It returns
// false if a pending pin keeps everything, if the pending pins are unknown, and after an error.
func (in *incomplete) ownChanges() (own map[cid.Cid]bool, known bool) {
	namespaces := in.pendingNamespaces()
	if namespaces[everything] || in.seen == 0 {
		return nil, false
	}
	own = map[cid.Cid]bool{}
	for namespace := range namespaces {
		changed, err := in.changedIn(namespace)
		if err != nil {
			return nil, false
		}
		maps.Copy(own, changed)
	}
	return own, true
}

// everything selects the change feed of all namespaces and shards.
const everything = ""

// pendingNamespaces returns the namespaces whose unpinned content stays on a full disk. That is everything for a
// pending pin of the operator, and after an error.
func (in *incomplete) pendingNamespaces() map[string]bool {
	pending := map[string]bool{}
	for c, e := range in.pins {
		if e.stalled {
			continue
		}
		namespaces, err := in.namespacesOf(c)
		if err != nil || e.unlinked || slices.Contains(namespaces, api.DefaultNamespace) {
			return map[string]bool{everything: true}
		}
		for _, namespace := range namespaces {
			pending[namespace] = true
		}
	}
	return pending
}

// beforePending returns the index before the first change of any namespace with a pending pin, or 0 if the change feed
// has dropped that. The feed does not say which change accepted a pin, nor whether an unpinned one was pending.
func (in *incomplete) beforePending() uint64 {
	index := in.target
	for namespace := range in.pendingNamespaces() {
		first, err := in.pinset.NamespaceChanges(namespace, 0, 1)
		if err != nil || len(first) == 0 {
			return 0
		}
		index = min(index, first[0].Index-1)
	}
	return index
}

// deriveHorizon gives a Guard without a horizon the saved one or beforePending, whichever is later, if the change feed
// reaches back to it. Links to other namespaces may reach further back, so the disk must be full.
func (in *incomplete) deriveHorizon(saved uint64) {
	horizon := in.beforePending()
	if saved <= in.target {
		horizon = max(horizon, saved)
	}
	changes, known := in.pinset.Changes(horizon)
	if horizon == 0 || !known {
		return
	}
	for _, change := range changes {
		pin, exists, err := in.pinset.Get(change.Cid.Cid)
		if err != nil {
			return
		}
		if change.Index <= in.seen && mayKeepLess(pin, exists) {
			in.unpinned[change.Cid.Cid] = max(in.unpinned[change.Cid.Cid], change.Index)
		}
	}
	in.horizon = horizon
}

// changedIn returns the pins that have changed for a namespace since the horizon.
func (in *incomplete) changedIn(namespace string) (map[cid.Cid]bool, error) {
	changes, err := in.pinset.NamespaceChanges(namespace, in.horizon, math.MaxInt)
	changed := map[cid.Cid]bool{}
	for _, change := range changes {
		changed[change.Cid.Cid] = true
	}
	return changed, err
}

// namespacesOf returns the namespaces that have a pin, also in their trash, or the pin of which it is a shard.
func (in *incomplete) namespacesOf(c cid.Cid) (namespaces []string, _ error) {
	pin, _, err := in.pinset.Get(c)
	if err != nil {
		return nil, err
	}
	if pin = owner.Of(in.pinset, pin); !pin.Claimed {
		return []string{cmp.Or(pin.Namespace, api.DefaultNamespace)}, nil
	}
	claims, err := in.pinset.ClaimsOn(pin.Cid.Cid)
	for _, claim := range claims {
		namespaces = append(namespaces, cmp.Or(trash.Owner(claim.Namespace), api.DefaultNamespace))
	}
	return namespaces, err
}
