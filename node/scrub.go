package node

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// scrubbedPacks implements packscrub.Packs.
type scrubbedPacks struct{ ops *opTracker }

// Verify reads the packs, if the repository has any.
func (p scrubbedPacks) Verify(ctx context.Context, pass packscrub.Pass) error {
	o, ctx, done, err := p.ops.begin(ctx, "verify packs")
	if err != nil {
		return err
	}
	defer done()
	return withCause(ctx, o.store.VerifyPacks(ctx, pass))
}

// EndRound does nothing while the node is closed.
func (p scrubbedPacks) EndRound(ctx context.Context) {
	if o, ctx, done, err := p.ops.begin(ctx, "end the scrub"); err == nil {
		defer done()
		o.store.EndRound(ctx)
	}
}

// Uses returns 0 while the node is closed.
func (p scrubbedPacks) Uses() uint64 {
	if o := p.ops.current(); o != nil {
		return o.store.Uses()
	}
	return 0
}

// Overflows returns 0 while the node is closed.
func (p scrubbedPacks) Overflows() uint64 {
	if o := p.ops.current(); o != nil {
		return o.corrupt.Overflows()
	}
	return 0
}

// pinScrub is the check of one pin by the full scrub.
type pinScrub struct {
	node     *openNode
	check    *packscrub.Check
	verified pack.Verified
}

// verifierFor returns the function with which Check verifies blocks.
func (o *openNode) verifierFor(ctx context.Context) func(context.Context, *dag.Walk, cid.Cid) (bool, error) {
	if check := packscrub.CheckOf(ctx); check != nil {
		return (&pinScrub{node: o, check: check, verified: pack.Verified{Round: check.Round}}).visit
	}
	return o.visitVerified
}

// visit is like visitVerified, but does not read a leaf whose pack the round has verified. It moves
// blocks from the database to packs here, because it meets them in the order of their files.
func (s *pinScrub) visit(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
	size, leaf, ok := s.node.store.VerifiedSize(&s.verified, blockrepo.Key(c))
	if ok && (leaf && c.Type() == cid.DagProtobuf || !w.NeedsContent(c)) {
		w.Leaf(c, size)
		s.check.AddLookup(size)
		return true, nil
	}
	local, err := s.node.visitVerified(ctx, w, c)
	if local && err == nil && !ok {
		_ = s.node.store.Migrate(ctx, blockrepo.Key(c)) // the block stays readable, and the next round tries again
	}
	return local, err
}
