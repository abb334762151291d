package adder

import "github.com/holdfast-ipfs/holdfast/api"

const (
	// maxRetained is how many bytes of sent batches an add keeps for a replacement destination.
	maxRetained = 16 << 20
	// retainShare: batches are kept only while less than 1/retainShare of a share is in use, so that they
	// displace no request or queue.
	retainShare = 2 * queueShare
	// bytesPerRetained is the memory for a kept block, besides its data.
	bytesPerRetained = 128
)

// retained holds all batches that an add has sent, or none.
type retained struct {
	batches [][]api.Block
	bytes   int64
}

// reserveResend reports whether the current batch is to be kept after it is sent, and takes the memory
// for that. It is not needed if this peer is the only destination, or a replacement can fetch from another.
func (s *sink) reserveResend() bool {
	sole := len(s.targets) == 1
	if s.streaming || sole && s.targets[0].peer == s.adder.deps.Self || !sole && s.canRefetch() {
		return false
	}
	size, budget := int64(s.bytes+len(s.batch)*bytesPerRetained), s.adder.budget
	if s.sent.bytes+size > maxRetained || budget.Used()+size > budget.Share()/retainShare || s.memory.lease.Grow(size) != nil {
		return false
	}
	s.sent.bytes += size
	return true
}

// discardSent frees the kept batches. A new destination can then no longer get every block.
func (s *sink) discardSent() {
	if s.sent.bytes > 0 {
		s.memory.lease.Shrink(s.sent.bytes)
	}
	s.sent, s.streaming = retained{}, true
}
