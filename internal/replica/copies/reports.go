package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Reports is the part of a Summary that does not depend on the pin's options.
type Reports struct {
	// The number of holders in each State.
	Complete, Unproven, Fetching, Waiting, Failed, Unreachable, Releasing int
	// Remote is the number of listed peers that are not holders.
	Remote int
	// Checking is the number of peers that are still hashing their copy or their shards.
	Checking int

	Size          uint64 // bytes of the largest complete copy; 0 if there is none
	Blocks, Bytes uint64 // the most that any holder reports, complete or not

	info api.GlobalPinInfo
}

// In counts the copies in a status. The result refers to info, which must not be modified afterwards.
func In(info api.GlobalPinInfo) Reports {
	r := Reports{info: info}
	for _, report := range info.PeerMap {
		if report.Checking {
			r.Checking++
		}
		switch StateOf(report) {
		case Remote:
			r.Remote++
			continue
		case Complete:
			r.Complete++
			r.Size = max(r.Size, report.Bytes)
		case Unproven:
			r.Unproven++
		case Fetching:
			r.Fetching++
		case Waiting:
			r.Waiting++
		case Failed:
			r.Failed++
		case Unreachable:
			r.Unreachable++
		case Releasing:
			r.Releasing++
		}
		r.Blocks, r.Bytes = max(r.Blocks, report.Blocks), max(r.Bytes, report.Bytes)
	}
	return r
}

// Info returns the status that was summarized, for display. It must not be modified.
func (r Reports) Info() api.GlobalPinInfo { return r.info }

// Total returns the number of holders: the peers that are neither Absent nor Remote.
func (r Reports) Total() int {
	return r.Possible() + r.Fetching + r.Waiting + r.Failed + r.Releasing
}

// Possible returns the number of copies that are or may be complete.
func (r Reports) Possible() int { return r.Complete + r.Unproven + r.Unreachable }

// Holder returns the report of one peer. Its state is Absent if there is none.
func (r Reports) Holder(id peer.ID) Holder {
	name := id.String()
	report, listed := r.info.PeerMap[name]
	return Holder{Peer: name, PinInfoShort: report, absent: !listed}
}

// ForPlacement returns one peer's status for choosing the holders to keep. An unproven copy ranks with an
// unreachable one: below the complete copies, and kept while there is none.
func (r Reports) ForPlacement(id peer.ID) api.TrackerStatus {
	holder := r.Holder(id)
	if holder.State() == Unproven {
		return api.StatusClusterError
	}
	return holder.Status
}

// Holders returns the holders in the order of their IDs as text.
func (r Reports) Holders() []Holder {
	holders := slices.AppendSeq(make([]Holder, 0, r.Total()), r.each)
	slices.SortFunc(holders, func(a, b Holder) int { return cmp.Compare(a.Peer, b.Peer) })
	return holders
}

// each yields the holders in no particular order.
func (r Reports) each(yield func(Holder) bool) {
	for name, report := range r.info.PeerMap {
		if StateOf(report) != Remote && !yield(Holder{Peer: name, PinInfoShort: report}) {
			return
		}
	}
}

// Count returns the number of holders that match.
func (r Reports) Count(match func(Holder) bool) (n int) {
	for holder := range r.each {
		if match(holder) {
			n++
		}
	}
	return n
}

// Any reports whether some holder matches.
func (r Reports) Any(match func(Holder) bool) bool { return r.Count(match) > 0 }

// HasCopy reports whether some holder has a complete copy.
func (r Reports) HasCopy() bool { return r.Complete > 0 }

// Stuck reports whether there is no complete copy and no holder makes progress.
func (r Reports) Stuck(now time.Time) bool { return r.info.Stuck(now) }

// Failure returns the first holder whose last attempt failed, and whether there is one.
func (r Reports) Failure() (first Holder, found bool) {
	for holder := range r.each {
		if holder.State() == Failed && (!found || holder.Peer < first.Peer) {
			first, found = holder, true
		}
	}
	return first, found
}

// Problem returns the problem of one holder, the same for the same reports, or "" if none has one.
func (r Reports) Problem() (text string) {
	for holder := range r.each {
		text = max(text, holder.Problem())
	}
	return text
}

// FailedForGood returns why retries cannot complete the pin with its current options, or "" if they
// may. The reason is api.ReasonUndecodable or api.ReasonTooLarge.
func (r Reports) FailedForGood() api.PinReason {
	for _, reason := range []api.PinReason{api.ReasonUndecodable, api.ReasonTooLarge} {
		if r.Possible() == 0 && r.Any(func(h Holder) bool { return h.Reason == reason }) {
			return reason
		}
	}
	return ""
}

// OnlyInShards reports whether the status is the durability of a pin whose holders have no whole copies.
func (r Reports) OnlyInShards() bool {
	return r.info.Sharding != nil && r.info.Sharding.State == api.ShardsStored
}

// Joining reports whether the status is the durability of a pin whose holders are fetching whole copies from its shards.
func (r Reports) Joining() bool {
	return r.info.Sharding != nil && r.info.Sharding.State == api.ShardsJoining
}

// AwaitsReplica reports whether a replicated shard lacks a copy for which no peer has been chosen yet.
func (r Reports) AwaitsReplica() bool {
	return r.OnlyInShards() && r.info.Sharding.Erasure == "" && r.Waiting > 0
}

// PeersForTwoCopies returns over how many peers the pin's form must be spread to survive the loss of one.
func (r Reports) PeersForTwoCopies() int {
	if r.OnlyInShards() && r.info.Sharding.Erasure != "" {
		return r.info.Sharding.Erasure.Data() + 1
	}
	return 2
}

// ShardsReadable reports whether every block is known to be in a shard, or to be decodable.
func (r Reports) ShardsReadable() bool {
	return r.info.Sharding != nil && r.info.Sharding.Unavailable == 0
}

// ShardsIntact reports whether every shard is known to have its minimum of complete copies.
func (r Reports) ShardsIntact() bool { return r.ShardsReadable() && r.info.Sharding.Degraded == 0 }

// Survives returns how many more peers can fail without making a block unreadable, or -1 if one already is.
func (r Reports) Survives() int {
	if r.info.Sharding != nil {
		return r.info.Sharding.Survives
	}
	return r.Complete - 1
}
