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
	bytesPerRoot    = 512 // a root with its result and its pin
	bytesPerOutput  = 192 // a result (api.AddedOutput) that waits for an earlier root to be pinned
	bytesPerSent    = 96  // a recently sent CID
	bytesPerMetered = 112 // a block counted against a namespace's quota
	bytesPerLink    = 4   // one link of a block counted against a quota

	// decodeFactor is the memory of a decoded node as a multiple of its block size.
	decodeFactor = 64
	// reservationStep is how many bytes of the shared memory budget an upload reserves at a time.
	reservationStep = 256 << 10

	// maxDefaultMemory caps the default of Config.MaxMemory, in bytes.
	maxDefaultMemory = 1 << 30
)

// defaultMemory returns the default Config.MaxMemory for a process memory limit. The rest is left
// for the IPFS node, the pinset and other requests.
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

// reservation is one upload's share of the peer's memory budget for uploads. It is not safe for
// concurrent use.
type reservation struct {
	budget *budget
	held   int64 // bytes taken from the budget
	used   int64 // the part of held that is in use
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
