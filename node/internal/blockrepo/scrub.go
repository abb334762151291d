package blockrepo

import (
	"context"

	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// VerifyPacks implements packscrub.Packs.Verify.
func (s *Store) VerifyPacks(ctx context.Context, pass packscrub.Pass) error {
	packs := s.packs()
	if packs == nil {
		return nil
	}
	return packs.VerifyPacks(ctx, pass, func(block ds.Key) {
		if s.corrupt.Check(block) == nil {
			pass.Corrupt()
			_, _ = s.Get(ctx, block) // records it, unless it was repaired or deleted meanwhile
		}
	})
}

// VerifiedSize is pack.Verified.Size, except for blocks that were found corrupt since.
func (s *Store) VerifiedSize(in *pack.Verified, block ds.Key) (size int, leaf, ok bool) {
	if packs := s.packs(); packs != nil && s.corrupt.Check(block) == nil {
		return in.Size(packs, block)
	}
	return 0, false, false
}

// Uses implements packscrub.Packs.Uses.
func (s *Store) Uses() uint64 { return s.uses.Load() }

func (s *Store) countUse(ctx context.Context) {
	if packscrub.CheckOf(ctx) == nil {
		s.uses.Add(1)
	}
}
