package node

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// fetchedGrace is how long fetched blocks are protected from GC without a pin.
const fetchedGrace = time.Hour

// fetchRoots tracks the roots of fetches, which GC must keep although they are not pinned yet.
type keeping struct {
	running *operations
	gate    *gclock.Gate
	written *gclock.RecentWrites
	linger  time.Duration

	keepMu   sync.Mutex
	fetching map[cid.Cid]int       // number of running fetches per root
	fetched  map[cid.Cid]time.Time // fetched but not pinned yet, with the time when protection ends
}

// Lease protects the blocks written by PutBlocks from GC until LeaseLinger after release is called,
// so that an add can write its blocks before their pin exists. It does not block GC.
func (k *keeping) Lease(context.Context) (release func(), err error) {
	if k.running.current() == nil {
		return nil, api.Errorf(api.CodeUnavailable, "start an add: the IPFS node is not open")
	}
	return k.written.Begin(), nil
}

// HoldOff blocks GC until LeaseLinger after release is called. It is for writers that bypass PutBlocks.
func (k *keeping) HoldOff(ctx context.Context) (release func(), err error) {
	_, ctx, done, err := k.running.begin(ctx, "hold off garbage collection")
	if err != nil {
		return nil, err
	}
	defer done()
	release, err = k.gate.Lease(ctx, "put", k.linger)
	return release, withCause(ctx, err)
}

// protect keeps the DAG under root from GC during a fetch. If unprotect is called with true,
// protection continues until the root is pinned or fetchedGrace has passed.
func (k *keeping) protect(ctx context.Context, root cid.Cid) (unprotect func(fetched bool), err error) {
	release, err := k.gate.Touch(ctx) // wait for a running batch of removals
	if err != nil {
		return nil, err
	}
	defer release()
	k.keepMu.Lock()
	defer k.keepMu.Unlock()
	k.fetching[root]++
	return func(fetched bool) {
		k.keepMu.Lock()
		defer k.keepMu.Unlock()
		if k.fetching[root]--; k.fetching[root] == 0 {
			delete(k.fetching, root)
		}
		if fetched {
			k.fetched[root] = time.Now().Add(fetchedGrace)
		}
	}, nil
}

// forget ends the protection of a fetched root.
func (k *keeping) forget(c cid.Cid) {
	k.keepMu.Lock()
	defer k.keepMu.Unlock()
	delete(k.fetched, c)
	delete(k.fetched, gcRootCid(c, false))
}

// gcRootCid returns the CID from which GC marks a pin. For a direct pin, or a codec that GC cannot
// decode, that is the raw CID, which has no links.
func gcRootCid(c cid.Cid, recursive bool) cid.Cid {
	if recursive && dag.CheckCodec(c) == nil {
		return c
	}
	return cid.NewCidV1(cid.Raw, c.Hash())
}

// list returns the protected roots and drops the expired ones.
func (k *keeping) list(now time.Time) []cid.Cid {
	k.keepMu.Lock()
	defer k.keepMu.Unlock()
	var out []cid.Cid
	for c := range k.fetching {
		out = append(out, c)
	}
	for c, until := range k.fetched {
		if now.After(until) {
			delete(k.fetched, c)
			continue
		}
		out = append(out, c)
	}
	return out
}
