package mark

import (
	"hash/maphash"

	"github.com/greatroar/blobloom"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
)

const (
	overflowFirst  = 15_000_000 // keys in the growing filter, which then has 28 MiB
	overflowBits   = 1 << 30    // of the filter for all further keys: 128 MiB
	overflowHashes = 3          // one of them selects a block of the filter
)

// overflow holds the marks that do not fit on the disk, in Bloom filters of bounded size. Their false
// positives keep garbage, which differs in each run: 1% of it at 10 million blocks, and 28% at 400 million.
type overflow struct {
	count int
	first bloom.Set
	rest  *blobloom.Filter
	seed  maphash.Seed
}

func (o *overflow) add(k key) {
	switch o.count {
	case 0:
		o.first.Begin(0)
		o.first.Complete()
	case overflowFirst:
		o.rest, o.seed = blobloom.New(overflowBits, overflowHashes), maphash.MakeSeed()
	}
	if o.count++; o.rest != nil {
		o.rest.Add(maphash.Comparable(o.seed, k))
	} else {
		o.first.Add(string(k.appendTo(nil, shortKey)))
	}
}

func (o *overflow) has(k key) bool {
	return o.rest != nil && o.rest.Has(maphash.Comparable(o.seed, k)) || o.count > 0 && o.first.May(string(k.appendTo(nil, shortKey)))
}
