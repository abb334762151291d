package transition

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// Fact is a statement about a pin that only its holders, the pinset or a timer can confirm.
type Fact int

// Facts has the facts that have been gathered.
type Facts map[Fact]bool

// The present layout is that of the pin's Sharding, the target that of its Target, and the given one Wanted.Given.
const (
	WholeCopy     Fact = iota + 1 // a holder has a complete copy
	WholeMinimum                  // the holders have the minimum of complete copies
	WholePossible                 // a holder has a complete copy, or may have one
	WholeFetching                 // a holder is fetching a copy, or is about to
	WholeTooLarge                 // a holder has no room for a copy
	WholeReady                    // the holders' copies may replace the present layout
	WholeFits                     // the holders have room for copies in place of a build that lacks peers

	HasShards       // the pinset has a shard of the present layout
	ShardsReadable  // the present layout is known to supply every block
	StripesReadable // each of its stripes does, whatever the holders of the root have
	ShardsLost      // some shard of it can be neither read nor decoded
	ShardsShort     // it has fewer copies than the pin's minimum
	HolderAway      // a member that does not answer may have the whole copy, or a present shard, that the others lack
	OverLimit       // the holders have given the pin up at its size limit

	TargetHasPeers // the cluster has the peers that the target's code needs
	TargetReady    // the target has the copies with which it may be the only form
	TargetOutlived // its stripes lack shards, but have long been the only readable or the safer form
	TargetGone     // its holders have looked for some blocks in vain
	TargetOverdue  // some of its blocks have long been out of reach
	TargetAway     // a member that does not answer may have a shard of it that the others lack

	AddNeeded     // the present layout has fewer copies than an add promises
	AddEnough     // the given layout has as many copies as any write to the pin waits for
	GivenLeased   // it has just been written, and has a lease
	GivenImported // the pinset has all its shards
)

// In answers a fact from WholeCopy to WholeTooLarge from the reports of the pin's own holders.
func (f Fact) In(whole copies.Summary) bool {
	switch f {
	case WholeCopy:
		return whole.HasCopy()
	case WholeMinimum:
		return whole.MinimumReached()
	case WholePossible:
		return whole.Possible() > 0
	case WholeFetching:
		return whole.Fetching+whole.Waiting > 0
	}
	return f == WholeTooLarge && whole.Any(func(h copies.Holder) bool { return h.Reason == api.ReasonTooLarge || h.Reason == api.ReasonDiskFull })
}
