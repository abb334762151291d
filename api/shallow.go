package api

import "slices"

// ShallowCopy is one peer's copy of a DAG down to the depth that a claim asks for. Holders complete
// it before they go deeper for other claims, and keep it if that fails.
type ShallowCopy struct {
	Mode          PinMode
	Complete      bool // the peer has pinned every block down to this depth
	Measured      bool // Blocks and Bytes are known
	Blocks, Bytes uint64
}

// ShallowCopyOf returns the shallowest complete copy that covers mode, and whether there is one.
func (p PinInfoShort) ShallowCopyOf(mode PinMode) (ShallowCopy, bool) {
	for _, have := range p.Shallow {
		if have.Complete && have.Mode.Covers(mode) {
			return have, true
		}
	}
	return ShallowCopy{}, false
}

// AtDepth converts the status of a deeper pin to the one that the peer would report for a pin in the
// given mode. Blocks and Bytes are 0 until the peer has measured that depth.
func (p PinInfoShort) AtDepth(mode PinMode) PinInfoShort {
	have, complete := p.ShallowCopyOf(mode)
	switch {
	case complete && p.Status&(StatusPinQueued|StatusPinning|StatusPinError) != 0:
		p.Status, p.AttemptCount, p.NextAttempt = StatusPinned, 1, nil
		p.Error, p.ErrorCode, p.Reason = "", "", ""
	case !complete && p.Status == StatusPinned: // the peer lags, or is of an earlier release
		p.Shallow = append(slices.Clip(p.Shallow), ShallowCopy{Mode: mode, Complete: true})
	}
	p.Blocks, p.Bytes, p.LastBlockAt = have.Blocks, have.Bytes, nil
	return p
}

// HasShallowCopiesOf reports whether the peer has every shallow copy that other has.
func (p PinInfoShort) HasShallowCopiesOf(other PinInfoShort) bool {
	if len(other.Shallow) == 0 && other.Blocks > 0 { // a peer of an earlier release may have copies that it does not list
		return !slices.ContainsFunc(p.Shallow, func(own ShallowCopy) bool { return !own.Complete })
	}
	return !slices.ContainsFunc(other.Shallow, func(theirs ShallowCopy) bool {
		return theirs.Complete && p.AtDepth(theirs.Mode).Status != StatusPinned
	})
}

// Abandoned reports whether the peer never had a complete copy and has stopped fetching, because of a
// size limit or a full disk. Except for its shallow copies, the blocks that it reports are garbage.
func (p PinInfoShort) Abandoned() bool {
	return p.Status == StatusPinError && (p.Reason == ReasonTooLarge || p.Reason.NoCapacity() && p.NextAttempt == nil)
}

// KeptBy reports whether a holder with the given status has all that the cluster keeps of the pin: a
// complete copy or, if the content exceeds the limits of the namespaces that claim all of it, the
// shallow copies for the other claims.
func (p Pin) KeptBy(holder PinInfoShort) bool {
	return holder.Trusted() == StatusPinned ||
		p.Namespace != "" && holder.Abandoned() && p.Exceeded(holder.Bytes) &&
			!slices.ContainsFunc(holder.Shallow, func(own ShallowCopy) bool { return !own.Complete })
}
