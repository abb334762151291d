package announce

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multihash"
	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

const (
	// innerPrefix holds, by root, the concatenated multihashes of a pin's inner CIDs.
	innerPrefix = "/holdfast/inner"
	// The first assuredInner CIDs of each pin are always announced, so no pin can displace those of another. The
	// others share sharedInner announcements in each reprovide cycle, and as many a day for new pins.
	assuredInner, sharedInner = 16, 100_000
)

func innerKey(root cid.Cid) ds.Key {
	return ds.RawKey(innerPrefix).Child(dshelp.NewKeyFromBinary(root.Bytes()))
}

// PutInner stores the result of Inner for the reprovide cycles.
func PutInner(ctx context.Context, store ds.Write, root cid.Cid, inner []multihash.Multihash) error {
	if len(inner) == 0 {
		return nil
	}
	return store.Put(ctx, innerKey(root), slices.Concat(inner...))
}

// DeleteInner undoes PutInner.
func DeleteInner(ctx context.Context, store ds.Write, root cid.Cid) error {
	if !mayHaveInner(root) {
		return nil
	}
	return store.Delete(ctx, innerKey(root))
}

// StoredInner lists the inner CIDs of all pins.
func StoredInner(store ds.Datastore) Source {
	return func(ctx context.Context) iter.Seq2[cid.Cid, error] {
		return func(yield func(cid.Cid, error) bool) {
			seen, shared := dag.Recent{Limit: 2 * sharedInner}, 0
			for entry, err := range blockrepo.Scan(ctx, store, query.Query{Prefix: innerPrefix}) {
				if err != nil {
					yield(cid.Undef, err)
					return
				}
				hashes := multihash.NewReader(bytes.NewReader(entry.Value))
				for i := 0; i < assuredInner || shared < sharedInner; i++ {
					hash, err := hashes.ReadMultihash()
					if err != nil {
						break
					}
					c := cid.NewCidV1(cid.Raw, hash) // only the hash is announced
					if !seen.Visit(c) {
						continue
					}
					if !yield(c, nil) {
						return
					}
					if i >= assuredInner {
						shared++
					}
				}
			}
		}
	}
}

// InnerLimiter limits the announcements of new pins' inner CIDs. The zero value is ready to use.
type InnerLimiter struct {
	once   sync.Once
	shared *rate.Limiter
}

// Take returns those of one pin's inner CIDs that may be announced now. The others wait for the next cycle.
func (l *InnerLimiter) Take(inner []multihash.Multihash) []multihash.Multihash {
	l.once.Do(func() { l.shared = rate.NewLimiter(rate.Every(24*time.Hour/sharedInner), sharedInner) })
	if len(inner) <= assuredInner || l.shared.AllowN(time.Now(), len(inner)-assuredInner) {
		return inner
	}
	return inner[:assuredInner]
}
