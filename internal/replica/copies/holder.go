package copies

import "github.com/holdfast-ipfs/holdfast/api"

// State classifies one peer's report on a pin.
type State uint8

// The states of a peer's copy.
const (
	Absent      State = iota // no report: the peer is not a member, or the query left it out
	Remote                   // the pin is allocated to other peers
	Complete                 // it has every block, and no storage proof is failing
	Unproven                 // it reports every block, but failed a storage proof
	Fetching                 // an attempt is running
	Waiting                  // an attempt has yet to start
	Failed                   // the last attempt failed
	Unreachable              // the peer did not answer
	Releasing                // it has unpinned the CID, or is trying to
)

// StateOf classifies a report.
func StateOf(report api.PinInfoShort) State {
	switch report.Status {
	case api.StatusRemote:
		return Remote
	case api.StatusPinned:
		if report.Trusted() != api.StatusPinned {
			return Unproven
		}
		return Complete
	case api.StatusPinning:
		return Fetching
	case api.StatusPinError:
		return Failed
	case api.StatusClusterError:
		return Unreachable
	case api.StatusUnpinQueued, api.StatusUnpinning, api.StatusUnpinError, api.StatusUnpinned:
		return Releasing
	}
	return Waiting
}

// Holder is one peer's report on a pin.
type Holder struct {
	Peer string // its ID as text
	api.PinInfoShort

	absent bool
}

// State classifies the report.
func (h Holder) State() State {
	if h.absent {
		return Absent
	}
	return StateOf(h.PinInfoShort)
}

// Complete reports whether the peer has a copy that can be relied on.
func (h Holder) Complete() bool { return h.State() == Complete }

// Finished reports whether the peer says that it has every block, whether or not it can prove it.
func (h Holder) Finished() bool { return h.Complete() || h.State() == Unproven }

// MayBeComplete reports whether the peer's copy must be protected like a complete one.
func (h Holder) MayBeComplete() bool { return h.Finished() || h.State() == Unreachable }

// Keeps reports whether the peer can be relied on for all that the cluster keeps of pin (see api.Pin.KeptBy).
func (h Holder) Keeps(pin api.Pin) bool { return pin.KeptBy(h.PinInfoShort) }

// Receiving reports whether the peer's attempt has found blocks and met no problem.
func (h Holder) Receiving() bool { return h.State() == Fetching && h.Blocks > 0 && h.Reason == "" }

// HasSize reports whether the size in a report at the depth of mode is known. A peer that already had a deeper copy
// reports a shallow one as pinned before it has measured it.
func HasSize(report api.PinInfoShort, mode api.PinMode) bool {
	have, shallow := report.ShallowCopyOf(mode)
	return !shallow || have.Measured && have.Mode == mode
}

// GaveUp reports whether the peer stopped fetching because of a size limit or a full disk. A once
// complete copy that lost blocks does not count: it may be the only one.
func GaveUp(report api.PinInfoShort) bool {
	return StateOf(report) == Failed && report.Reason != api.ReasonIncomplete &&
		(report.ErrorCode == api.CodeTooLarge || report.ErrorCode == api.CodeNoSpace && report.NextAttempt == nil)
}

// GaveUp is the function GaveUp for this holder.
func (h Holder) GaveUp() bool { return GaveUp(h.PinInfoShort) }

// Problem returns what is wrong with the copy, or "".
func (h Holder) Problem() string {
	if h.State() == Unproven {
		return "the peer reports the pin as pinned but failed a storage proof"
	}
	return h.Error
}

// CannotStore reports whether the peer itself keeps the pin from completing, wherever the content is.
func (h Holder) CannotStore() bool {
	switch h.Reason {
	case api.ReasonDiskFull, api.ReasonTooLarge, api.ReasonNodeDown, api.ReasonInternal:
		return !h.Finished()
	}
	return false
}
