package record

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Record is this peer's status for one CID. Times are Unix nanoseconds of the tracker's clock.
type Record struct {
	Status      api.TrackerStatus
	Since       int64 // when Status was reached
	Mode        api.PinMode
	Revision    uint64 // the pin's revision when the record was last matched to the pinset
	Name        string
	Class       Class // queue in which the record waits
	Due         int64 // earliest time of the next attempt
	Attempts    uint64
	Code        api.Code // error code of the last failure
	ErrText     string
	Reason      api.PinReason // why the pin or unpin has not succeeded; empty if nothing failed
	Limit       api.SizeLimit // which limit was exceeded, while Code is too_large; 0 in records of earlier releases
	Blocks      uint64        // blocks of the pin stored locally so far
	Bytes       uint64
	Distinct    bool   // Blocks and Bytes count a repeated raw block once; false in records of earlier releases
	LastBlock   int64  // when the last block arrived; 0 if none has
	Loss        string // why a once complete pin is incomplete; otherwise empty
	RequestedAt int64  // the pin's Timestamp in Unix seconds; 0 in records of earlier releases
	OptionsHash uint32 // checksum of the pin's options, to recognize a repeated request
	Part        Part   // whether this peer is the pin's first holder, for cluster-wide totals
	Lane        uint8  // sub-queue of the pin's group, used while Class is Fresh
	KeepsLane   bool   // Lane is also used in the other classes that have lanes
	Claims      Claims
	Form        string // the pin's Form; unless it is empty, Blocks and Bytes describe content that is in shards
	Converting  bool   // the pin was complete here in another form, and is not yet in this one
	NeverStored bool   // when the repository last changed, the pin had failed and had never been complete here

	rank rank // selects Class until the first attempt
}

// setPin copies the fields that derive from the pin.
func (r *Record) setPin(pin api.Pin, part Part, lane uint8, keepsLane bool) {
	r.Revision, r.Name, r.Part, r.Lane, r.KeepsLane = pin.Revision, pin.Name, part, lane, keepsLane
	r.RequestedAt, r.OptionsHash = pin.LastRequested().Unix(), optionsHash(pin)
}

// RepeatedBy reports whether pin repeats the recorded request with the same options, which the
// tracker takes as a request to verify the blocks. A reallocation, or a change of name, expiry,
// metadata or replication factor, is not a repeat. Timestamps have a resolution of one second, so a
// repeat within the same second is missed.
func (r *Record) RepeatedBy(pin api.Pin) bool {
	switch requestedAt := pin.LastRequested().Unix(); {
	case r.Revision == pin.Revision:
		return false
	case r.RequestedAt == 0:
		return requestedAt > time.Unix(0, r.Since).Unix() // no stored request time: a repeat if requested after it was pinned
	default:
		return r.RequestedAt != requestedAt && r.OptionsHash == optionsHash(pin)
	}
}

// optionsHash returns a checksum of the pin's user options, excluding its content and allocations.
// The result is stored, so the input must not change.
func optionsHash(pin api.Pin) uint32 {
	var buf [256]byte // avoids an allocation for most pins
	all := protowire.AppendString(buf[:0], pin.Name)
	if len(pin.Metadata) > 0 {
		for _, key := range slices.Sorted(maps.Keys(pin.Metadata)) {
			all = protowire.AppendString(protowire.AppendString(all, key), pin.Metadata[key])
		}
	}
	for _, n := range [...]int64{pin.ExpireAt.Unix(), int64(pin.ReplicationFactorMin), int64(pin.ReplicationFactorMax)} {
		all = protowire.AppendVarint(all, protowire.EncodeZigZag(n))
	}
	sum := checksum(0, all)
	if pin.AsksNew() { // hash new options only if set, so that other sums match the records of earlier releases
		sum = checksum(sum, encodeNewOptions(pin.PinOptions))
	}
	return sum
}

// checksum is crc32.Update with the IEEE table. Unlike crc32.Update it does not make data escape to
// the heap, and it is as fast for short inputs.
func checksum(sum uint32, data []byte) uint32 {
	sum = ^sum
	for _, b := range data {
		sum = checksumStep(sum, b)
	}
	return ^sum
}

func checksumStep(sum uint32, b byte) uint32 { return crc32.IEEETable[byte(sum)^b] ^ sum>>8 }

// encodeNewOptions encodes, for optionsHash, the options added after the first release.
func encodeNewOptions(options api.PinOptions) (all []byte) {
	for _, option := range api.Options {
		if option.Since > 0 && option.Given(&options) {
			all = fmt.Appendf(all, "%s %v", option.Key, option.Value(&options))
		}
	}
	return all
}

// ErrorMessage joins why the pin became incomplete (Loss) and the last error (ErrText). It returns
// "" if there is neither.
func (r *Record) ErrorMessage() string {
	if r.Loss == "" || r.ErrText == "" {
		return r.Loss + r.ErrText
	}
	return r.Loss + "; " + r.ErrText
}

// Rejected reports whether the pin was never complete here and last failed for its size or for lack
// of space. It stays true after the pin moves away, even if the unpin fails.
func (r *Record) Rejected() bool {
	return r.Loss == "" && (r.Reason == api.ReasonTooLarge || r.Reason.NoCapacity())
}

// ExceedsCapacity reports whether the pin failed because it would not fit even if the peer stored nothing else.
func (r *Record) ExceedsCapacity() bool { return r.Code == api.CodeNoSpace && r.Limit != 0 }

// NeedsRecount reports whether a namespace may be charged a size that counts a block more than once. That
// takes at least a root and two links.
func (r *Record) NeedsRecount() bool {
	return r.Status == api.StatusPinned && !r.Distinct && r.Claims.Revision != 0 && r.Blocks > 2
}

// Kinds of records that are counted in addition to their status.
const (
	KindLost       = iota // lost blocks, which are being fetched again
	KindUnrepaired        // lost blocks, and every attempt to fetch them has failed
	KindUnusable          // invalid content that can never be pinned
	KindCount             // number of kinds
)

// Kinds reports, indexed by the Kind constants, whether the pin is lost, unrepaired or unusable.
func (r *Record) Kinds() (is [KindCount]bool) {
	failed := r.Status == api.StatusPinError
	is[KindLost] = r.Loss != "" && r.Attempts == 0
	is[KindUnrepaired] = r.Loss != "" && r.Attempts > 0
	is[KindUnusable] = failed && r.Code == api.CodeInvalid
	return is
}

// Info converts the record into a status for users.
func (r *Record) Info(c api.Cid, self peer.ID) api.PinInfo {
	info := api.PinInfo{Cid: c, Name: r.Name, Peer: self, Mode: r.Mode, Form: r.Form, PinInfoShort: api.PinInfoShort{
		Status: r.Status, Timestamp: time.Unix(0, r.Since).UTC(), Error: r.ErrorMessage(),
		ErrorCode: r.Code, Reason: r.Reason, AttemptCount: int(r.Attempts), Blocks: r.Blocks, Bytes: r.Bytes,
		PriorityPin: r.rank == rankYoung || r.rank == rankHigh, Shallow: r.Claims.List(), Shared: r.Claims.Shared,
		CompletedFor: r.Claims.completedRefs(), Recounting: r.NeedsRecount(),
	}}
	if r.Status.Match(api.StatusError) && r.Class != Idle {
		next := time.Unix(0, r.Due).UTC()
		info.NextAttempt = &next
	}
	if r.Status == api.StatusPinQueued && r.Kinds()[KindLost] && r.Reason == api.ReasonIncomplete {
		info.Blocks = 0 // the count is from before the loss, and other peers compare it with their partial copies
	}
	if r.Code == api.CodeTooLarge || r.ExceedsCapacity() {
		info.Limit = r.Limit
	}
	if r.LastBlock != 0 {
		last := time.Unix(0, r.LastBlock).UTC()
		info.LastBlockAt = &last
	}
	return info
}
