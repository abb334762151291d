package api

import (
	"context"
	"errors"
)

// PinReason is a machine-readable reason why a peer has no complete copy of a pin. Programs and
// alerts depend on these values: they may be added but never renamed.
type PinReason string

// Pin failure reasons.
const (
	ReasonNoProviders PinReason = "no_providers" // no reachable peer has the content
	ReasonNoProgress  PinReason = "no_progress"  // the fetch received some blocks and then stalled
	ReasonIncomplete  PinReason = "incomplete"   // no reachable peer has the remaining blocks, or the disk lost pinned blocks
	ReasonUnanswered  PinReason = "unanswered"   // the fetch stalled, and a member that is up has not said whether it has the blocks
	ReasonBadBlock    PinReason = "bad_block"    // a stored block is missing or does not match its CID
	ReasonUndecodable PinReason = "undecodable"  // the DAG can never be pinned: its links cannot be decoded or exceed a limit
	ReasonTooLarge    PinReason = "too_large"    // the pin exceeds its max-size or the peer's size limit per pin
	ReasonDiskFull    PinReason = "disk_full"    // the peer has no space for the pin
	ReasonDenied      PinReason = "denied"       // the IPFS node rejected the peer's request
	ReasonTimeout     PinReason = "timeout"      // the IPFS node did not respond in time
	ReasonNodeDown    PinReason = "node_down"    // the IPFS node is unavailable
	ReasonInternal    PinReason = "internal"     // any other failure; see the error message

	ReasonNotEnoughPeers PinReason = "not_enough_peers" // too few peers can take the shards of the pin
)

// NoCapacity reports whether a pin has failed because the cluster lacks the space or the peers to store it.
func (r PinReason) NoCapacity() bool { return r == ReasonDiskFull || r == ReasonNotEnoughPeers }

// SizeLimit says which limit a pin with ReasonTooLarge exceeds.
type SizeLimit uint8

// Size limits. The values are stored and sent to other peers; 0 means none or unknown.
const (
	LimitOfPin  SizeLimit = 1 // the pin's max-size
	LimitOfPeer SizeLimit = 2 // the peer's size limit per pin
)

// PinReasons returns all pin failure reasons.
func PinReasons() []PinReason {
	return []PinReason{ReasonNoProviders, ReasonNoProgress, ReasonIncomplete, ReasonBadBlock, ReasonUndecodable, ReasonTooLarge,
		ReasonDiskFull, ReasonDenied, ReasonTimeout, ReasonNodeDown, ReasonInternal, ReasonUnanswered, ReasonNotEnoughPeers}
}

// ReasonOfSilence returns the reason for a fetch that stalled, given how many blocks of the pin are
// stored locally.
func ReasonOfSilence(blocks uint64) PinReason {
	if blocks == 0 {
		return ReasonNoProviders
	}
	return ReasonNoProgress
}

// ReasonOf returns the first Reason set on an Error in err's chain, or else a reason derived from
// err's code. It returns "" for nil.
func ReasonOf(err error) PinReason {
	if err == nil {
		return ""
	}
	var e *Error
	for at := err; errors.As(at, &e); at = e.Err {
		if e.Reason != "" {
			return e.Reason
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return ReasonTimeout
	}
	switch CodeOf(err) {
	case CodeInvalid:
		return ReasonUndecodable
	case CodeTooLarge:
		return ReasonTooLarge
	case CodeNoSpace:
		return ReasonDiskFull
	case CodeUnauthorized, CodeForbidden:
		return ReasonDenied
	case CodeNotFound:
		return ReasonNoProviders
	case CodeUnavailable, CodeUnsupported:
		return ReasonNodeDown
	}
	return ReasonInternal
}
