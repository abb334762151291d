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

// linksOf returns the links of a block. A corrupt or missing block is an error, because its links
// are unknown. So is an unsupported codec, unless the root is only Wanted: that pin has failed, and
// nothing below the block was fetched. A block that is invalid under its codec has no links.
func linksOf(ctx context.Context, store Store, r Root) ([]cid.Cid, error) {
	if err := dag.CheckCodec(r.Cid); err != nil {
		if r.Wanted {
			return nil, nil
		}
		return nil, fmt.Errorf("a pin or MFS entry on this node links to a block that cannot be decoded; "+
			"remove it on the node itself ('ipfs pin ls' lists its pins): %w", err)
	}
	b, ok := dag.Identity(r.Cid)
	if !ok {
		var err error
		b, err = store.Read(ctx, r.Cid)
		var damaged *blockrepo.CorruptError
		switch {
		case blockrepo.IsMissing(err) && !errors.As(err, &damaged):
			return nil, &MissingBlockError{r.Cid}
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

// MissingBlockError reports that a block of a pin is missing.
type MissingBlockError struct{ Cid cid.Cid }

func (e *MissingBlockError) Error() string {
	return fmt.Sprintf("block %s of a pin is missing, so its links are unknown", e.Cid)
}

func (e *MissingBlockError) Unwrap() error { return api.ErrUnavailable }
