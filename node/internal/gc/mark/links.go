package mark

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// linksOf returns what a block links to. The links of blocks that are damaged or missing are
// not known, which is an error. So are those of a block whose codec nobody here decodes, unless
// it is only wanted: such a pin has failed, and nothing below was fetched for it. A block that
// is no good by its codec links to nothing.
func linksOf(ctx context.Context, from Store, r Root) ([]cid.Cid, error) {
	if err := dag.CheckCodec(r.Cid); err != nil {
		if r.Wanted {
			return nil, nil
		}
		return nil, fmt.Errorf("what is kept on this node leads to a block that it cannot follow; unpin that in the node itself (ipfs pin ls shows its pins): %w", err)
	}
	b, ok := dag.Identity(r.Cid)
	if !ok {
		var err error
		b, err = from.Read(ctx, r.Cid)
		var damaged *blockrepo.DamagedError
		switch {
		case blockrepo.IsMissing(err) && !errors.As(err, &damaged):
			return nil, &HoleError{r.Cid}
		case err != nil:
			return nil, fmt.Errorf("read block %s: %w", r.Cid, err)
		}
	}
	links, err := dag.Links(b)
	if err != nil && api.CodeOf(err) == api.CodeInvalid {
		return nil, nil // the block is kept, and has no links
	}
	return links, err
}

// HoleError says that a block of a pin is not there.
type HoleError struct{ Cid cid.Cid }

func (e *HoleError) Error() string {
	return fmt.Sprintf("block %s of a pin is missing, so what it links to is not known", e.Cid)
}

// Unwrap gives it a code.
func (e *HoleError) Unwrap() error { return api.ErrUnavailable }
