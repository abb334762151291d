package node

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// fetchedGrace is how long the blocks of a finished fetch are protected from GC while awaiting their pin.
const fetchedGrace = time.Hour

// fetchRoots tracks the roots of fetches, which GC must keep although they are not pinned yet.
type fetchRoots struct {
	gcLock *gclock.Lock

	mu       sync.Mutex
	fetching map[cid.Cid]int         // number of running fetches per root
	fetched  map[cid.Cid]fetchedRoot // fetched but not pinned yet
}

type fetchedRoot struct {
	until  time.Time // when protection ends
	losses uint64    // blockrepo.Disks.Losses when the fetch began
}

// Lease protects the blocks written by PutBlocks from GC until LeaseLinger after release is called,
// so that an add can write its blocks before their pin exists. It does not block GC. It also protects the
// blocks of the RPC commands block/put, dag/put and dag/import.
func (n *Node) Lease(ctx context.Context) (release func(), err error) {
	if n.ops.current() == nil {
		return nil, api.Errorf(api.CodeUnavailable, "start an add: %w", api.ErrNodeNotOpen)
	}
	return n.leases.Begin(ctx), nil
}

// HoldOff blocks GC until LeaseLinger after release is called. It is for writers that bypass PutBlocks.
func (n *Node) HoldOff(ctx context.Context) (release func(), err error) {
	_, ctx, done, err := n.ops.begin(ctx, "hold off garbage collection")
	if err != nil {
		return nil, err
	}
	defer done()
	release, err = n.gcLock.Lease(ctx, "put", n.config.LeaseLinger)
	return release, withCause(ctx, err)
}

// protect keeps the DAG under root from GC during a fetch. If unprotect is called with true,
// protection continues until the root is pinned or fetchedGrace has passed.
func (r *fetchRoots) protect(ctx context.Context, root cid.Cid, losses uint64) (unprotect func(fetched bool), err error) {
	release, err := r.gcLock.BeginWrite(ctx) // wait for a running batch of removals
	if err != nil {
		return nil, err
	}
	defer release()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fetching[root]++
	return func(fetched bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.fetching[root]--; r.fetching[root] == 0 {
			delete(r.fetching, root)
		}
		if fetched {
			r.fetched[root] = fetchedRoot{time.Now().Add(fetchedGrace), losses}
		}
	}, nil
}

// checkIntact fails if a disk was lost since the fetch of one of the pins began. losses is the count now.
func (r *fetchRoots) checkIntact(pins []api.Pin, losses uint64) error {
	if losses == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range pins {
		if root, ok := r.fetched[gcRootCid(p.Cid.Cid, p.Mode != api.ModeDirect)]; ok && root.losses != losses {
			return errDiskLost
		}
	}
	return nil
}

// forget ends the GC protection that a finished fetch gave to c, once c is pinned or unpinned.
func (r *fetchRoots) forget(c cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.fetched, c)
	delete(r.fetched, gcRootCid(c, false))
}

// list returns the protected roots and drops the expired ones.
func (r *fetchRoots) list(now time.Time) []cid.Cid {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []cid.Cid
	for c := range r.fetching {
		out = append(out, c)
	}
	for c, root := range r.fetched {
		if now.After(root.until) {
			delete(r.fetched, c)
			continue
		}
		out = append(out, c)
	}
	return out
}
