package layout

import (
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// Verdict says whether the leaving holders of a pin may be released.
type Verdict int

// The results of comparing the copies of a pin's leaving holders with those of its other holders.
const (
	InProgress Verdict = iota // the other holders are fetching the pin
	Copied                    // the other holders have the pin
	Stuck                     // the other holders will not have it soon
)

// MayRelease checks that there are at least wanted other holders and that each has a complete
// copy or, if no leaving holder has one, at least as many blocks. The string explains any verdict but Copied.
//
// The blocks of a holder that abandoned the pin go with the next GC, so only its shallow copies must be
// copied. A coded shard must be complete, because a failed rebuild may not count the blocks that its holder has.
func (l Layout) MayRelease(others, leaving []api.PinInfoShort, wanted int) (Verdict, string) {
	pin := &l.pin
	if len(others) < wanted && l.Coded() {
		return Stuck, "there is no spare peer: each shard of a stripe needs its own; restart the peers that are down, or add peers"
	}
	if len(others) < wanted {
		return Stuck, fmt.Sprintf("only %d other peers can hold the pin and %d are needed; "+
			"restart the peers that are down, free space on full ones, add peers, or lower its replication factors", len(others), wanted)
	}
	if l.gainsNothingByWaiting(others, leaving) {
		return Copied, ""
	}
	complete, refused, empty, blocks := l.Coded(), true, true, uint64(0)
	for _, short := range leaving {
		refused = refused && short.Abandoned()
		empty = empty && short.Blocks == 0 && len(short.Shallow) == 0
		switch {
		case short.Abandoned():
		case short.Status == api.StatusPinError, short.Status == api.StatusUnexpectedlyUnpinned:
			blocks = max(blocks, short.Blocks)
		default:
			complete = true // assume complete: it is pinned, may be soon, or its status is unknown
		}
	}
	out, why := Copied, ""
	for _, short := range others {
		tooLarge := pin.MaxSize > 0 && short.ErrorCode == api.CodeTooLarge
		lacks := slices.ContainsFunc(leaving, func(from api.PinInfoShort) bool { return !short.HasShallowCopiesOf(from) })
		switch state := copies.StateOf(short); {
		case state == copies.Unproven && (complete || !empty): // its count of blocks cannot be relied on either
			return Stuck, fmt.Sprintf("%s does not have it: %s", short.PeerName, copies.Holder{PinInfoShort: short}.Problem())
		case state == copies.Complete, !lacks && !complete && short.Blocks >= blocks && (refused || !tooLarge):
		case !lacks && !complete && pin.KeptBy(short): // no peer may fetch more of it
		case short.Status&(api.StatusError|api.StatusUnexpectedlyUnpinned) != 0:
			why := fmt.Sprintf("%s does not have it: %s", short.PeerName, short.Error)
			if tooLarge && pin.Exceeded(short.Bytes) {
				why += "; pin it again with a larger --max-size, or without one"
			}
			return Stuck, why
		default:
			out, why = InProgress, fmt.Sprintf("%s is still fetching it", short.PeerName)
		}
	}
	return out, why
}

// gainsNothingByWaiting reports whether a root has failed for a reason that its leaving holders cannot cure:
// the blocks that they report are in shards.
func (l Layout) gainsNothingByWaiting(others, leaving []api.PinInfoShort) bool {
	if l.StoresBlocks() {
		return false
	}
	failed := func(short api.PinInfoShort) bool { return copies.StateOf(short) == copies.Failed }
	if l.ShardsHaveAll() {
		return !slices.ContainsFunc(others, func(short api.PinInfoShort) bool { return !failed(short) && copies.StateOf(short) != copies.Complete })
	}
	for _, short := range others {
		if slices.ContainsFunc(leaving, func(from api.PinInfoShort) bool { return !short.HasShallowCopiesOf(from) }) {
			return false
		}
	}
	// After any other failure, the next attempt may need a leaving holder as its source.
	ofContent := []api.PinReason{api.ReasonNoProviders, api.ReasonIncomplete, api.ReasonUndecodable, api.ReasonTooLarge}
	return slices.ContainsFunc(slices.Concat(others, leaving), func(short api.PinInfoShort) bool {
		return failed(short) && slices.Contains(ofContent, short.Reason)
	})
}

// MayTrim reports whether holders beyond the maximum may be dropped. Until one has a coded shard, it is not known
// which will succeed in rebuilding it.
func (l Layout) MayTrim(reports copies.Reports) bool { return !l.Coded() || reports.HasCopy() }
