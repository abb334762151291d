package adder

import (
	"sync"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Estimated memory per tracked item in bytes, including map and Go GC overhead but not the item's name.
const (
	bytesPerSeen    = 64  // a block of a CAR
	bytesPerMissing = 128 // a CAR link whose block has not arrived, with its CID
	bytesPerEntry   = 320 // a directory entry, which may become part of a HAMT
	bytesPerRoot    = 512 // a root with its output and its pin
	bytesPerOutput  = 192 // an output that waits for an earlier root to be pinned
	bytesPerSent    = 96  // a recently sent CID
	bytesPerMetered = 112 // a block that is charged to a namespace
	bytesPerLink    = 4   // a link of such a block

	// decodeFactor is the memory of a decoded node as a multiple of its block size.
	decodeFactor = 64
	// reservationStep is the amount that an upload reserves from the budget at a time.
	reservationStep = 256 << 10

	// maxDefaultMemory caps the default budget.
	maxDefaultMemory = 1 << 30
)

// defaultMemory returns the default budget for a process memory limit. The rest is left for the
// node, the pinset and other requests.
func defaultMemory(limit int64) int64 { return min(maxDefaultMemory, limit/4) }

// budget is the memory shared by all uploads on a peer.
type budget struct {
	limit int64

	mu   sync.Mutex
	used int64
}

func (b *budget) acquire(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used+n > b.limit {
		return false
	}
	b.used += n
	return true
}

func (b *budget) release(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= n
}

// reservation is one upload's part of a budget. It is not safe for concurrent use.
type reservation struct {
	budget *budget
	held   int64 // bytes taken from the budget
	used   int64 // bytes of held in use
}

// acquire accounts for n more bytes. If the budget is exhausted, it fails with too_large if this
// upload needs more than half of it, and with unavailable otherwise.
func (s *reservation) acquire(n int) error {
	s.used += int64(n)
	if s.used <= s.held {
		return nil
	}
	for _, more := range []int64{max(s.used-s.held, reservationStep), s.used - s.held} {
		if s.budget.acquire(more) {
			s.held += more
			return nil
		}
	}
	limit := humanize.IBytes(uint64(s.budget.limit))
	need := s.used
	s.used -= int64(n)
	if need > s.budget.limit/2 {
		return api.Errorf(api.CodeTooLarge, "upload has too many entries, links or blocks for this peer's upload memory of %s; "+
			"nothing was pinned: add it in parts", limit)
	}
	return api.Errorf(api.CodeUnavailable, "concurrent uploads use all of this peer's upload memory of %s; "+
		"nothing was pinned: try again later or on another peer", limit)
}

// release accounts for n freed bytes. It keeps a small surplus for reuse and returns the rest to the
// budget.
func (s *reservation) release(n int) {
	s.used -= int64(n)
	if spare := s.held - s.used; spare > 2*reservationStep {
		s.budget.release(spare - reservationStep)
		s.held = s.used + reservationStep
	}
}

func (s *reservation) close() {
	s.budget.release(s.held)
	s.held, s.used = 0, 0
}
