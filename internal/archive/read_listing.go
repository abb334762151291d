package archive

import (
	"context"
	"errors"
	"iter"

	"github.com/ipfs/go-cid"
)

// ListedBlock is an archived block without its data. Reader.Blocks reads it as a Root of depth 0.
type ListedBlock struct {
	Cid  cid.Cid
	Size int
}

var errListingEnded = errors.New("the caller has ended the listing")

// List yields what Blocks would, in the same order, in lists of at most limit blocks. It reads only the local catalog.
func (r *Reader) List(ctx context.Context, roots []Root, limit int) iter.Seq2[[]ListedBlock, error] {
	return func(yield func([]ListedBlock, error) bool) {
		var list []ListedBlock
		err := r.plan(ctx, roots, func(next *span) error {
			for _, at := range next.blocks {
				if list = append(list, ListedBlock{at.cid, at.size}); len(list) < limit {
					continue
				}
				if !yield(list, nil) {
					return errListingEnded
				}
				list = nil
			}
			return nil
		})
		if !errors.Is(err, errListingEnded) && (err != nil || len(list) > 0) {
			yield(list, err)
		}
	}
}
