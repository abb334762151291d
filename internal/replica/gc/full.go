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

// releaseOthers stops keeping what was unpinned only in namespaces without a pending pin. A pending pin of the
// operator keeps everything, and so does an error. Shards stay, because the change feed does not say whose they were.
func (in *incomplete) releaseOthers() {
	pending := map[string]bool{}
	for c, e := range in.pins {
		if e.stalled {
			continue
		}
		namespaces, err := in.namespacesOf(c)
		if err != nil || e.unlinked || slices.Contains(namespaces, api.DefaultNamespace) {
			return
		}
		for _, namespace := range namespaces {
			pending[namespace] = true
		}
	}
	others, err := in.changedIn(api.AllNamespaces)
	if err != nil {
		return
	}
	for namespace := range pending {
		own, err := in.changedIn(namespace)
		if err != nil {
			return
		}
		maps.DeleteFunc(others, func(c cid.Cid, _ bool) bool { return own[c] })
	}
	maps.DeleteFunc(in.unpinned, func(c cid.Cid, _ uint64) bool { return others[c] })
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

// namespacesOf returns the namespaces that have a pin, or the pin of which it is a shard.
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
		namespaces = append(namespaces, cmp.Or(claim.Namespace, api.DefaultNamespace))
	}
	return namespaces, err
}
