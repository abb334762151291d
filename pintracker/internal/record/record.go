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

// Record is how far this peer got with one CID. Times are Unix nanoseconds of the
// tracker's clock.
type Record struct {
	Status    api.TrackerStatus
	Since     int64 // when the status was reached
	Mode      api.PinMode
	Revision  uint64 // of the pin that was last looked at
	Name      string
	Class     Class // where it waits
	Due       int64 // not before this time
	Attempts  uint64
	Code      api.Code // of the last failure
	ErrText   string
	Reason    api.PinReason // why it is not pinned, or still is; "": nothing went wrong
	Blocks    uint64        // in the local store so far
	Bytes     uint64
	LastBlock int64  // 0: none came
	Loss      string // why it is no longer pinned; "": it never was, or is
	Asked     int64  // the pin's Timestamp, Unix seconds; 0: of a release that kept none
	Wishes    uint32 // stands for the user's options of the pin, see wishesOf
	Part      Part   // in which sum it counts
	Lane      uint8  // in which it waits while it is fresh

	rank rank // among those that were not tried
}

// heard notes what a pin asks for.
func (r *Record) heard(pin api.Pin, part Part, lane uint8) {
	r.Revision, r.Name, r.Part, r.Lane = pin.Revision, pin.Name, part, lane
	r.Asked, r.Wishes = pin.Timestamp.Unix(), wishesOf(pin)
}

// RepeatedBy says that somebody has pinned again what a record is about, wishing
// nothing new. Whoever does that wants to know it is all there. A pin that was
// moved, or given another name, expiry, metadata or number of replicas, has
// another revision as well, and asks nothing about its blocks. Times are whole
// seconds: twice in the same second is once.
func (r *Record) RepeatedBy(pin api.Pin) bool {
	switch asked := pin.Timestamp.Unix(); {
	case r.Revision == pin.Revision:
		return false
	case r.Asked == 0:
		return asked > time.Unix(0, r.Since).Unix() // since it was pinned
	default:
		return r.Asked != asked && r.Wishes == wishesOf(pin)
	}
}

// wishesOf is a number that stands for what a user wishes of a pin, but for the
// content and who may have it.
func wishesOf(pin api.Pin) uint32 {
	var some [256]byte // enough for most, without an allocation
	all := protowire.AppendString(some[:0], pin.Name)
	if len(pin.Metadata) > 0 {
		for _, key := range slices.Sorted(maps.Keys(pin.Metadata)) {
			all = protowire.AppendString(protowire.AppendString(all, key), pin.Metadata[key])
		}
	}
	for _, n := range [...]int64{pin.ExpireAt.Unix(), int64(pin.ReplicationFactorMin), int64(pin.ReplicationFactorMax)} {
		all = protowire.AppendVarint(all, protowire.EncodeZigZag(n))
	}
	sum := checksum(0, all)
	if pin.AsksNew() { // else it is as records of earlier releases have it
		sum = checksum(sum, newWishes(pin.PinOptions))
	}
	return sum
}

// checksum is crc32.Update of the IEEE polynomial. That one has what it reads
// put on the heap, for each pin, and is faster for what is long only.
func checksum(sum uint32, data []byte) uint32 {
	sum = ^sum
	for _, b := range data {
		sum = checksumStep(sum, b)
	}
	return ^sum
}

func checksumStep(sum uint32, b byte) uint32 { return crc32.IEEETable[byte(sum)^b] ^ sum>>8 }

// newWishes is what wishesOf adds for options that came later.
func newWishes(options api.PinOptions) (all []byte) {
	for _, option := range api.Options {
		if option.Since > 0 && option.Given(&options) {
			all = fmt.Appendf(all, "%s %v", option.Key, option.Value(&options))
		}
	}
	return all
}

// Trouble is what is wrong with a pin, in words; "": nothing.
func (r *Record) Trouble() string {
	if r.Loss == "" || r.ErrText == "" {
		return r.Loss + r.ErrText
	}
	return r.Loss + "; " + r.ErrText
}

// Refused says of a pin that was too large when it was tried last, or found no space, and never was
// whole here. It stays so when the pin moves away, also when the node fails to let go of it.
func (r *Record) Refused() bool {
	return r.Loss == "" && (r.Reason == api.ReasonTooLarge || r.Reason == api.ReasonDiskFull)
}

// A record can be of kinds that are counted beside its status.
const (
	KindLost     = iota // was pinned, and the node has lost some of it, which is fetched again
	KindUnmended        // the same, and no peer has given what is missing, as often as it was tried
	KindUnusable        // can never be pinned as it is
	KindCount           // how many kinds there are
)

// Kinds says of which kinds a record is.
func (r *Record) Kinds() (is [KindCount]bool) {
	failed := r.Status == api.StatusPinError
	is[KindLost] = r.Loss != "" && r.Attempts == 0
	is[KindUnmended] = r.Loss != "" && r.Attempts > 0
	is[KindUnusable] = failed && r.Code == api.CodeInvalid
	return is
}

// Info shows a record to a user.
func (r *Record) Info(c api.Cid, self peer.ID) api.PinInfo {
	info := api.PinInfo{Cid: c, Name: r.Name, Peer: self, Mode: r.Mode, PinInfoShort: api.PinInfoShort{
		Status: r.Status, Timestamp: time.Unix(0, r.Since).UTC(), Error: r.Trouble(),
		ErrorCode: r.Code, Reason: r.Reason, AttemptCount: int(r.Attempts), PriorityPin: r.rank == rankYoung || r.rank == rankHigh, Blocks: r.Blocks, Bytes: r.Bytes,
	}}
	if r.Status.Match(api.StatusError) && r.Class != Idle {
		next := time.Unix(0, r.Due).UTC()
		info.NextAttempt = &next
	}
	if r.LastBlock != 0 {
		last := time.Unix(0, r.LastBlock).UTC()
		info.LastBlockAt = &last
	}
	return info
}
