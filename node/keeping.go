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

// fetchedGrace is how long what was fetched is kept without a pin.
const fetchedGrace = time.Hour

// keeping knows what a collection must leave alone though nothing has pinned it yet.
type keeping struct {
	running *operations
	gate    *gclock.Gate
	written *gclock.Written // by adds
	linger  time.Duration   // see Config.LeaseLinger

	keepMu   sync.Mutex
	fetching map[cid.Cid]int       // roots that are being fetched
	fetched  map[cid.Cid]time.Time // roots that were fetched and not pinned yet
}

// Lease has garbage collection leave alone what PutBlocks writes until released, and for
// LeaseLinger longer, so that blocks can be written before the pin that keeps them.
func (k *keeping) Lease(context.Context) (release func(), err error) {
	if k.running.current() == nil {
		return nil, api.Errorf(api.CodeUnavailable, "begin an add: the IPFS node is not open")
	}
	return k.written.Begin(), nil
}

// HoldOff holds off garbage collection until released, and for LeaseLinger longer, for
// those who write past PutBlocks.
func (k *keeping) HoldOff(ctx context.Context) (release func(), err error) {
	_, ctx, done, err := k.running.begin(ctx, "hold off garbage collection")
	if err != nil {
		return nil, err
	}
	defer done()
	release, err = k.gate.Lease(ctx, "put", k.linger)
	return release, ended(ctx, err)
}

// protect keeps what is below a root from garbage collection while it is being
// fetched, and, when that went well, until it is pinned.
func (k *keeping) protect(ctx context.Context, root cid.Cid) (unprotect func(fetched bool), err error) {
	release, err := k.gate.Touch(ctx) // not in the middle of a collection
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

// settled forgets a root that needs no protection any longer.
func (k *keeping) settled(c cid.Cid) {
	k.keepMu.Lock()
	defer k.keepMu.Unlock()
	delete(k.fetched, c)
	delete(k.fetched, keepRoot(c, false))
}

// keepRoot is the CID that makes garbage collection keep a pin: it walks from
// there. Under the raw codec a block has no links, which is what a direct pin
// means, and what must be said of blocks that collection could not decode.
func keepRoot(c cid.Cid, recursive bool) cid.Cid {
	if recursive && dag.CheckCodec(c) == nil {
		return c
	}
	return cid.NewCidV1(cid.Raw, c.Hash())
}

// protected returns the roots that a collection must keep without a pin.
func (k *keeping) protected(now time.Time) []cid.Cid {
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
