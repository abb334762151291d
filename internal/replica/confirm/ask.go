package confirm

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// callTimeout limits a call to one holder.
const callTimeout = answerWait + 4*time.Second

// Remote calls other peers.
type Remote struct {
	// Confirm calls Hasher.Confirm. A peer of an earlier release fails with api.CodeUnsupported.
	Confirm func(context.Context, peer.ID, reuse.PinRevision) (bool, error)
	Status  func(context.Context, peer.ID, api.Cid) (api.PinInfo, error)
}

// Minimum reports whether the minimum of a pin's holders, among the given peers, have hashed their copies. If not, some
// may have begun to, so the caller asks again later.
//
// Before it reports true it has the other holders hash theirs too, so that a corrupt copy is repaired now and not by
// the next scrub. Their answers do not count: a holder that is full or sick must not stall a drain.
func (r Remote) Minimum(ctx context.Context, pin api.Pin, peers []peer.ID) bool {
	holders := slices.DeleteFunc(slices.Sorted(slices.Values(peers)), func(id peer.ID) bool { return !pin.AllocatedTo(id) })
	needed := pin.Needed()
	for ; needed > 0 && needed <= len(holders); holders = holders[1:] {
		if r.confirms(ctx, holders[0], pin) {
			needed--
		}
	}
	if needed > 0 {
		return false
	}
	var asking sync.WaitGroup
	for _, holder := range holders {
		asking.Go(func() { r.confirms(ctx, holder, pin) })
	}
	asking.Wait()
	return true
}

// confirms asks one holder. One of an earlier release counts by its status.
func (r Remote) confirms(ctx context.Context, holder peer.ID, pin api.Pin) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	intact, err := r.Confirm(ctx, holder, reuse.PinRevision{Cid: pin.Cid, Revision: pin.Revision})
	if api.CodeOf(err) != api.CodeUnsupported {
		return intact && err == nil
	}
	info, err := r.Status(ctx, holder, pin.Cid)
	return err == nil && pin.KeptBy(info.PinInfoShort)
}
