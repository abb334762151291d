package copies

import (
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// WantedColumn identifies the column of the replication factors in a table of pins. A table of summaries has the
// complete copies there too.
const WantedColumn = "WANTED"

// Summary is the state of a pin's copies at one moment.
type Summary struct {
	Reports
	Pin api.Pin
}

// Of summarizes info, the status of pin. It must list every holder, but may omit the remote peers.
// The result refers to info, which must not be modified afterwards.
func Of(pin api.Pin, info api.GlobalPinInfo) Summary { return Summary{In(info), pin} }

// For returns the summary for one of several requests that share the pin: by its own replication
// factors and depth. A holder that has the DAG to that depth is complete, whatever happens below.
func (s Summary) For(options api.PinOptions) Summary {
	if !options.Mode.Covers(s.Pin.Mode) {
		s = s.AtDepth(options.Mode)
	}
	s.Pin.PinOptions = options
	return s
}

// AtDepth returns the summary of the DAG down to the depth of mode. Sizes are 0 until a holder has
// measured that depth. A recursive mode changes nothing.
func (s Summary) AtDepth(mode api.PinMode) Summary {
	if mode.Covers(api.ModeRecursive) {
		return s
	}
	info := s.info
	info.PeerMap = make(map[string]api.PinInfoShort, len(info.PeerMap))
	for name, report := range s.info.PeerMap {
		info.PeerMap[name] = report.AtDepth(mode)
	}
	return Of(s.Pin, info)
}

// WithFinalSizes returns the summary without the holders that are measuring the pin again.
func (s Summary) WithFinalSizes() Summary {
	info := s.info
	info.PeerMap = maps.Clone(info.PeerMap)
	maps.DeleteFunc(info.PeerMap, func(_ string, report api.PinInfoShort) bool { return report.Recounting })
	return Of(s.Pin, info)
}

// SizeAt returns the size of the DAG down to the depth of mode, and whether a holder has completed and
// measured that much.
func (s Summary) SizeAt(mode api.PinMode) (bytes uint64, known bool) {
	for holder := range s.each {
		if !mode.Covers(s.Pin.Mode) {
			holder.PinInfoShort = holder.AtDepth(mode)
		}
		if holder.Complete() && HasSize(holder.PinInfoShort, mode) {
			bytes, known = max(bytes, holder.Bytes), true
		}
	}
	return bytes, known
}

// Needed returns the number of complete copies at which the minimum is reached.
func (s Summary) Needed() int { return s.Pin.Needed() }

// MinimumReached reports whether the pin has its minimum, below which nothing deletes a copy. For a pin on every
// peer, one copy suffices. Users are told Stored.
func (s Summary) MinimumReached() bool { return s.Complete >= s.Needed() }

// StoredAt returns the number of complete copies at which the pin is stored: two wherever two are possible.
func (s Summary) StoredAt() int { return s.Pin.StoredAt(s.info) }

// Stored reports whether a user may delete the source of the content (INV-COPIES).
func (s Summary) Stored() bool { return s.Complete >= s.StoredAt() }

// Service returns the status that users are told. It is pinned once the pin is stored and, for a
// pin on every peer, each reachable peer has it. It is failed only if every holder has failed.
func (s Summary) Service() api.ServiceStatus { return api.ServiceStatusOf(s.Pin, s.info) }

// Oversized reports whether a holder gave up at the pin's own max-size, as every other will.
func (s Summary) Oversized() bool {
	return s.Any(func(h Holder) bool { return h.GaveUp() && h.ErrorCode == api.CodeTooLarge && s.Pin.Exceeded(h.Bytes) })
}

// AllGaveUp reports whether as many holders gave up as the pin has allocations, and at least one.
func (s Summary) AllGaveUp() bool { return s.Count(Holder.GaveUp) >= max(len(s.Pin.Allocations), 1) }

// MayReplace reports whether old, an earlier version of the pin, may be removed.
func (s Summary) MayReplace(old Summary) bool { return s.Complete >= s.NeededToReplace(old) }

// NeededToReplace returns the number of complete copies at which the pin may replace old: as many as
// old has, or all that the pin asks for, and at least its minimum. Every holder of old that has not failed
// counts too, as far as the pin has holders to match them: one that has restarted may be checking a complete copy.
func (s Summary) NeededToReplace(old Summary) int {
	want := old.Possible() + old.Fetching + old.Waiting
	if holders := len(s.Pin.Allocations); holders > 0 {
		if s.Pin.IsFiles() { // a single holder is usually the MFS's own peer, whose loss the pin must survive
			holders = max(holders, 2)
		}
		want = max(old.Complete, min(want, holders))
	}
	if s.Pin.ReplicationFactorMax > 0 {
		want = min(want, s.Pin.ReplicationFactorMax)
	}
	return max(want, s.Needed())
}

// MatchesEverywhere reports whether the pin is on every peer and has as many complete copies as old has or is
// working on. Such a pin keeps a holder that is down, so MayReplace is false for as long as any member is.
func (s Summary) MatchesEverywhere(old Summary) bool {
	return s.Pin.IsEverywhere() && s.Complete >= max(old.Complete+old.Fetching+old.Waiting, s.Needed())
}

// MaySkip reports whether old may be removed while kept, a still older version, stays until MayReplace holds. The
// pin must have as many copies. A holder that is working on old or does not answer may be checking a complete copy,
// so kept must have the copies that the pin lacks. MFS skips roots itself, because the copy on its own peer does
// not count.
func (s Summary) MaySkip(old, kept Summary) bool {
	covered := kept.Complete >= s.NeededToReplace(old) || kept.MatchesEverywhere(old)
	return s.MatchesEverywhere(old) ||
		covered && !s.Pin.IsFiles() && s.Complete >= max(old.Complete, s.Needed()) && s.Possible() >= old.Possible()
}

// SafeToDrop reports whether peer id may delete its copy: enough other holders keep the pin for each
// of its claims. The summary must be fresh.
func (s Summary) SafeToDrop(id peer.ID, claims []api.Claim) bool {
	name := id.String()
	return s.Needed() <= s.Count(func(h Holder) bool {
		// A holder that lags, or is of an earlier release, does not list the shallow copies that it lacks.
		lacks := slices.ContainsFunc(claims, func(claim api.Claim) bool {
			mode := claim.Options.Mode
			return !(claim.Pending && mode.Covers(s.Pin.Mode)) && StateOf(h.AtDepth(mode)) != Complete
		})
		return h.Peer != name && h.Keeps(s.Pin) && !lacks
	})
}
