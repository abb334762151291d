package adder

import (
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

const (
	// locatedBlocks is how many of the blocks that a CAR omits are looked up on every peer.
	locatedBlocks = 16
	// maxSurveys limits the walks of each destination for one add.
	maxSurveys = 3
)

// completeInPlace looks for the blocks that a CAR omits on its destinations, and copies only what they
// lack. It returns a block that is nowhere, if there is one. Unless settled, the caller must copy all.
func (im *carImporter) completeInPlace(ctx context.Context, root cid.Cid) (missing cid.Cid, settled bool, err error) {
	s, params := im.sink, &im.plan.params
	peers := s.adder.deps.Reuse
	// Several roots may share most blocks, which a survey of each would walk again.
	if peers == nil || params.OnlyHash || params.InShards() || params.Mode.MaxDepth() >= 0 || len(im.roots) > 1 {
		return cid.Undef, false, nil
	}
	if missing, err := im.links.complete(root, 0, im.copyStored); err != nil || missing.Defined() { // the output needs its size
		return missing, true, err
	}
	omitted, err := im.links.omitted(root)
	if err != nil {
		return cid.Undef, true, err
	}
	if omitted = slices.DeleteFunc(omitted, dag.IsEmpty); len(omitted) == 0 {
		return cid.Undef, false, nil
	}
	if s.base == nil {
		located := peers.Locate(ctx, reuse.Sample(omitted, locatedBlocks))
		if !confined(ctx) {
			s.affinity = located
		} else if !s.placed {
			s.affinity = s.ownHolders(ctx, root, omitted)
		}
		if len(located) == 0 { // spares most parts of a split CAR a walk of the earlier parts
			return cid.Undef, false, nil
		}
	}
	for range maxSurveys {
		found, err := s.survey(ctx, root)
		if err != nil || len(found.Missing) == 0 {
			return cid.Undef, found.Done, err
		}
		for _, c := range slices.Backward(found.Missing) {
			if _, err := im.links.addLink(c.Cid); err != nil {
				return cid.Undef, true, err
			}
			if missing, err := im.links.complete(c.Cid, -1, im.copyStored); err != nil || missing.Defined() {
				return missing, true, err
			}
		}
	}
	return cid.Undef, false, nil
}
