package decode

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/klauspost/reedsolomon"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
)

// Stripe knows where each block of a stripe is. It is safe for concurrent use.
type Stripe struct {
	decoder *Decoder
	of      api.Stripe
	data    int // the number of data shards
	head    stripe.Head
	codec   reedsolomon.Encoder
	shards  []*shard // nil for those without a manifest
	byHash  []ref
	opened  time.Time

	mu       sync.Mutex
	holders  [][]peer.ID
	lookedUp time.Time
}

// ref is a block's shard, and its index there.
type ref struct{ position, index int }

type shard struct {
	manifest.Manifest
	offsets []int64 // of each block, and of the end
}

func newShard(m manifest.Manifest) *shard {
	offsets := make([]int64, len(m.Blocks)+1)
	for i, entry := range m.Blocks {
		offsets[i+1] = offsets[i] + int64(entry.Size)
	}
	return &shard{m, offsets}
}

func (s *shard) length() int64 { return s.offsets[len(s.Blocks)] }

// at returns the index of the block that contains an offset, or the number of blocks.
func (s *shard) at(offset int64) int {
	after, _ := slices.BinarySearch(s.offsets, offset+1)
	return after - 1
}

func newStripe(d *Decoder, of api.Stripe, head stripe.Head, shards []*shard) (*Stripe, error) {
	codec, err := stripe.NewCodec(of.Erasure)
	if err != nil {
		return nil, err
	}
	s := &Stripe{decoder: d, of: of, data: of.Erasure.Data(), head: head, codec: codec, shards: shards, opened: time.Now()}
	for position, shard := range shards {
		for i := 0; shard != nil && i < len(shard.Blocks); i++ {
			s.byHash = append(s.byHash, ref{position, i})
		}
	}
	slices.SortFunc(s.byHash, func(a, b ref) int { return cmp.Or(bytes.Compare(s.hash(a), s.hash(b)), a.position-b.position) })
	return s, nil
}

func (s *Stripe) stale() bool {
	return slices.Contains(s.shards, nil) && time.Since(s.opened) >= reopenAfter
}

func (s *Stripe) hash(r ref) []byte { return s.shards[r.position].Blocks[r.index].Hash }

func (s *Stripe) cid(r ref) cid.Cid { return cid.NewCidV1(cid.Raw, s.hash(r)) }

func (s *Stripe) span(r ref) (from, to int64) {
	offsets := s.shards[r.position].offsets
	return offsets[r.index], offsets[r.index+1]
}

func (s *Stripe) find(c cid.Cid) (ref, bool) {
	i, found := slices.BinarySearchFunc(s.byHash, []byte(c.Hash()), func(r ref, hash []byte) int { return bytes.Compare(s.hash(r), hash) })
	if !found {
		return ref{}, false
	}
	return s.byHash[i], true
}

func (s *Stripe) has(c cid.Cid) bool {
	_, found := s.find(c)
	return found
}

// holdersAge is how long reads of single blocks share one lookup of the holders.
const holdersAge = 100 * time.Millisecond

// liveHolders returns, by position, the holders that are not known to be down, the best first. The caller must not modify them.
func (s *Stripe) liveHolders(maxAge time.Duration) [][]peer.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.lookedUp) < maxAge {
		return s.holders
	}
	d := s.decoder
	up := append(d.deps.Peers().Available(), d.deps.Self)
	s.holders, s.lookedUp = nil, time.Now()
	for _, shard := range s.of.Shards {
		live := slices.DeleteFunc(d.holders(shard), func(id peer.ID) bool { return !slices.Contains(up, id) })
		s.holders = append(s.holders, slices.Concat(d.order(live)...))
	}
	return s.holders
}

// errUnlisted names the shards that should have the unreadable manifests. It is nil if there are none.
func (s *Stripe) errUnlisted() error {
	var lost []int
	for position, shard := range s.shards {
		if shard == nil {
			lost = append(lost, keepers(s.head.At(position))...)
		}
	}
	if slices.Sort(lost); lost == nil {
		return nil
	}
	return s.decoder.errLost(s.of, slices.Compact(lost))
}

// reconstruct fills in the piece at a position, which must be empty, from k of the others.
func (s *Stripe) reconstruct(pieces [][]byte, position int) error {
	if position >= s.data {
		return s.codec.Reconstruct(pieces)
	}
	required := make([]bool, len(pieces))
	required[position] = true
	return s.codec.ReconstructSome(pieces, required)
}
