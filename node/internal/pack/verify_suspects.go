package pack

import (
	"cmp"
	"context"
	"errors"
	"io"

	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// verifySuspects reads the live blocks of the packs that the round did not find intact, as the index lists
// them. The checks of the pins would not do, because a round skips the pins that are being fetched.
func (s *Store) verifySuspects(ctx context.Context, pass packscrub.Pass, corrupt func(ds.Key)) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	suspects := map[uint64]*diskset.Volume{}
	err := s.eachFile(verificationPrefix, func(number uint64, value []byte) {
		if on := s.volumeOf(number); on != nil && decodeVerification(value) == (verification{pass.Round, suspect}) {
			suspects[number] = on
		}
	})
	if err != nil || len(suspects) == 0 {
		return err
	}
	packs, _, err := s.survey(ctx, func(number uint64, on *diskset.Volume) bool { return suspects[number] == on })
	if err != nil {
		return err
	}
	files := make([]*usage, len(packs))
	for i, t := range packs {
		files[i] = &usage{tally: t, on: suspects[t.file]}
	}
	return s.withBlocks(ctx, files, func(u *usage) error {
		if err := cmp.Or(s.verifyBlocks(ctx, u.blocks, pass.NewPace(), corrupt), u.on.Err()); err != nil {
			return err
		}
		return s.putVerification(u.file, verification{pass.Round, readByIndex})
	})
}

// verifyBlocks skips the blocks that were deleted or are known to be lost.
func (s *Store) verifyBlocks(ctx context.Context, blocks []ds.Key, pace packscrub.Pace, corrupt func(ds.Key)) error {
	for _, key := range blocks {
		var data []byte
		size, err := s.Size(key)
		if err == nil {
			data, err = s.Get(key)
		}
		if err == nil && Verify(key, data) != nil || isPackDamage(err) || errors.Is(err, io.ErrUnexpectedEOF) {
			corrupt(key)
		} else if err != nil && !errors.Is(err, ds.ErrNotFound) {
			return err
		}
		if _, err := pace(ctx, uint64(size)); err != nil {
			return err
		}
	}
	return nil
}
