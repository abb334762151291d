package writeack

import (
	"cmp"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// holders counts the peers that a pin is allocated to by their state in one poll.
type holders struct {
	complete int       // have every block
	fetching int       // are queued or fetching blocks
	failing  int       // report an error other than a refusal, and may try again
	refusing int       // lack the space, or reject the pin
	tooLarge int       // of the refusing, those that stopped at a size limit
	roots    int       // see wait.status
	failed   []peer.ID // are unreachable, failing or refusing

	blocks, bytes uint64 // progress of the holder that is furthest
	unpinned      bool   // the pin has left the pinset
	permanent     error  // why no attempt can succeed
	problem       string // the error of one holder
}

// classify summarizes one poll, and records progress and failures.
func (w *wait) classify(reports copies.Reports) holders {
	h, info := holders{blocks: reports.Blocks, bytes: reports.Bytes}, reports.Info()
	released, failing := false, map[string]bool{}
	for _, holder := range reports.Holders() {
		name, state := holder.Peer, holder.State()
		if state == copies.Unreachable || isBroken(holder) {
			delete(w.stored, name)
			h.problem = max(h.problem, fmt.Sprintf("peer %s: %s", cmp.Or(holder.PeerName, name), holder.Problem()))
		}
		if state == copies.Waiting && reports.OnlyInShards() || holder.CannotStore() { // it says what the shards or the peer lack
			h.problem = cmp.Or(h.problem, holder.Error)
		}
		switch {
		case state == copies.Releasing && info.Created.IsZero():
			released = true
		case state == copies.Releasing: // the pin exists, and the holder is still busy with an unpin that preceded it
			h.fetching++
		case state == copies.Unreachable:
		case holder.Complete(), w.stored[name]:
			h.complete++
		case !isBroken(holder):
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
	}
	if reports.Joining() { // a holder may stand for the shards on a peer that has stored the write
		distinct := min(h.complete, max(reports.Complete, len(w.stored)))
		h.complete, h.fetching = distinct, h.fetching+h.complete-distinct
	}
	h.unpinned = released && h.complete+h.fetching+h.failing+h.refusing == 0
	for _, id := range info.Allocations {
		switch holder := reports.Holder(id); {
		case holder.State() == copies.Absent, holder.State() == copies.Unreachable:
			w.failedAt[id] = time.Now()
		case failing[id.String()]:
			w.failedAt[id], w.unable[id] = time.Now(), true
		case isBroken(holder):
			w.unable[id] = true
		default:
			continue
		}
		h.failed = append(h.failed, id)
	}
	return h
}

// isBroken reports whether a holder has failed to fetch the pin, or to prove that it has it.
func isBroken(h copies.Holder) bool {
	return h.State() == copies.Failed || h.State() == copies.Unproven
}
