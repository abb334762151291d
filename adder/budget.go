package adder

import (
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
)

// Estimated memory per tracked item in bytes, including map and Go GC overhead but not the item's name.
const (
	bytesPerSeen    = 64  // a block of a CAR
	bytesPerMissing = 128 // a CAR link whose block has not arrived, with its CID
	bytesPerEntry   = 320 // a directory entry, which may become part of a HAMT
	bytesPerRoot    = 512 // a root with its result and its pin
	bytesPerOutput  = 192 // a result (api.AddedOutput) that waits for an earlier root to be pinned
	bytesPerSent    = 96  // a recently sent CID
	bytesPerMetered = 112 // a block counted against a namespace's quota
	bytesPerLink    = 4   // one link of a block counted against a quota
	bytesPerPending = 8   // a block that a traversal has yet to visit

	// What an add reads of a request between two blocks is in memory: a chunk, the header of a part or a
	// symbolic link. Beyond bodyAllowance bytes, which its batches cover, that counts bodyFactor times.
	bodyFactor    = 4
	bodyAllowance = 384 << 10
	// queueShare: an add queues batches only if it starts while less than 1/queueShare of a share is in use.
	// That bounds the queues, which no reservation covers.
	queueShare = 8
	// reservationStep is how many bytes of the shared memory budget an upload reserves at a time.
	reservationStep = 256 << 10

	// maxDefaultMemory caps the default of Config.MaxMemory, in bytes.
	maxDefaultMemory = 1 << 30
)

// defaultMemory returns the default Config.MaxMemory for a process memory limit. The rest is left
// for the IPFS node, the pinset and other requests.
func defaultMemory(limit int64) int64 { return min(maxDefaultMemory, limit/4) }

// queueLength returns how many batches may wait for a destination that is opened now.
func (a *Adder) queueLength() int {
	if a.budget.Used() > a.budget.Share()/queueShare {
		return 0
	}
	return a.config.QueueBatches
}

// reservation is one upload's share of the peer's memory budget for uploads. It is not safe for
// concurrent use.
type reservation struct {
	lease   *share.Lease
	request *share.Request // refused if the lease cannot grow; may be nil
	held    int64          // bytes taken from the budget
	used    int64          // the part of held that is in use

	scratch *scratch.Dir     // takes large collections; may be nil
	tables  []*scratch.Table // closed with the reservation
}

// acquire accounts for n more bytes, or fails as share.Lease.Grow does.
func (s *reservation) acquire(n int) error {
	s.used += int64(n)
	if s.used <= s.held {
		return nil
	}
	var err error
	for _, more := range []int64{max(s.used-s.held, reservationStep), s.used - s.held} {
		if err = s.lease.Grow(more); err == nil {
			s.held += more
			return nil
		}
	}
	s.used -= int64(n)
	return s.request.Refuse(err)
}

// release accounts for n freed bytes. It keeps a small surplus for reuse and returns the rest to the
// budget.
func (s *reservation) release(n int) {
	s.used -= int64(n)
	if spare := s.held - s.used; spare > 2*reservationStep {
		s.lease.Shrink(spare - reservationStep)
		s.held = s.used + reservationStep
	}
}

func (s *reservation) close() {
	for _, table := range s.tables {
		table.Close()
	}
	s.lease.Close()
	s.held, s.used = 0, 0
}
