package writeack

import (
	"cmp"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// holders counts the peers that a pin is allocated to by their state in one poll.
type holders struct {
	complete int       // have every block
	fetching int       // are queued or fetching blocks
	failing  int       // report an error other than a refusal, and may try again
	refusing int       // lack the space, or reject the pin
	tooLarge int       // of the refusing, those that stopped at a size limit
	failed   []peer.ID // are unreachable, failing or refusing

	blocks, bytes uint64 // progress of the holder that is furthest
	unpinned      bool   // the pin has left the pinset
	permanent     error  // why no attempt can succeed
	problem       string // the error of one holder
}

// classify summarizes one poll, and records progress and failures.
func (w *wait) classify(info api.GlobalPinInfo) holders {
	var h holders
	released, failing := false, map[string]bool{}
	for name, holder := range info.PeerMap {
		status := holder.Trusted()
		if status == api.StatusClusterError || status == api.StatusPinError {
			delete(w.stored, name)
			h.problem = max(h.problem, fmt.Sprintf("peer %s: %s", cmp.Or(holder.PeerName, name),
				cmp.Or(holder.Error, "failed a storage proof")))
		}
		switch unpins := status.Match(api.StatusUnpinned | api.StatusUnpinning | api.StatusUnpinQueued); {
		case unpins && info.Created.IsZero():
			released = true
		case unpins: // the pin exists, and the holder is still busy with an unpin that preceded it
			h.fetching++
		case status == api.StatusRemote, status == api.StatusClusterError:
		case status == api.StatusPinned, w.stored[name]:
			h.complete++
		case status != api.StatusPinError:
			h.fetching++
		case holder.ErrorCode == api.CodeInvalid, holder.ErrorCode == api.CodeOverQuota,
			holder.ErrorCode == api.CodeTooLarge && w.Pin.Exceeded(holder.Bytes):
			h.permanent = api.Errorf(holder.ErrorCode, "%s", holder.Error)
			h.refusing++
		case holder.ErrorCode == api.CodeTooLarge:
			h.tooLarge++
			h.refusing++
		case holder.ErrorCode == api.CodeNoSpace:
			h.refusing++
		default:
			h.failing++
			failing[name] = true
		}
		if holder.Blocks > w.blocks[name] {
			w.blocks[name], w.progressed = holder.Blocks, time.Now()
		}
		h.blocks, h.bytes = max(h.blocks, holder.Blocks), max(h.bytes, holder.Bytes)
	}
	h.unpinned = released && h.complete+h.fetching+h.failing+h.refusing == 0
	for _, id := range info.Allocations {
		holder, member := info.PeerMap[id.String()]
		switch {
		case !member || holder.Status == api.StatusClusterError:
			w.failedAt[id] = time.Now()
		case failing[id.String()]:
			w.failedAt[id], w.unable[id] = time.Now(), true
		case holder.Trusted() == api.StatusPinError:
			w.unable[id] = true
		default:
			continue
		}
		h.failed = append(h.failed, id)
	}
	return h
}
