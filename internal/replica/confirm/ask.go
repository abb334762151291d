package confirm

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// callTimeout limits a call to one holder.
const callTimeout = answerWait + 4*time.Second

// AskFunc calls Hasher.Confirm on a peer. One of an earlier release fails with api.CodeUnsupported.
type AskFunc func(context.Context, peer.ID, reuse.PinRevision) (bool, error)

// Minimum reports whether the minimum of a pin's holders, among the given peers, have hashed their copies. If not, some
// may have begun to, so the caller asks again later. It must check their statuses too, because a holder of an earlier
// release always counts.
func Minimum(ctx context.Context, pin api.Pin, peers []peer.ID, ask AskFunc) bool {
	holders := slices.DeleteFunc(slices.Sorted(slices.Values(peers)), func(id peer.ID) bool { return !pin.AllocatedTo(id) })
	needed := pin.Needed()
	for ; needed > 0 && needed <= len(holders); holders = holders[1:] {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		intact, err := ask(call, holders[0], reuse.PinRevision{Cid: pin.Cid, Revision: pin.Revision})
		cancel()
		if intact && err == nil || api.CodeOf(err) == api.CodeUnsupported {
			needed--
		}
	}
	return needed == 0
}
