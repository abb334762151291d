package node

import (
	"cmp"
	"context"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

type markStore struct{ *openNode }

func (s markStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return s.read(ctx, c)
}

func (s markStore) IsLeaf(ctx context.Context, c cid.Cid) bool {
	return s.store.IsLeaf(ctx, blockrepo.Key(c))
}

// partialStore is the store for DAGs that may be incomplete. A block that never arrived is merely missing.
// One that was lost is an error, because the blocks below it may be here and nowhere else.
type partialStore struct{ markStore }

func (s partialStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	block, err := s.read(ctx, c)
	if !blockrepo.IsMissing(err) {
		return block, err
	}
	disks := s.store.Disks()
	if lost, failed := disks.IsLost(blockrepo.Key(c)); failed != nil || !lost {
		return nil, cmp.Or(failed, err)
	}
	if absent := disks.Absent(); len(absent) > 0 {
		return nil, errDisksAbsent(absent)
	}
	return nil, api.Errorf(api.CodeUnavailable, "it was lost with a disk or a pack file, and MFS or an unfinished pin needs it; "+
		"if no peer has it, restore or add the content again, or remove the pin ('cluster-ctl status --filter pin_error') or the MFS entry")
}

// fetchingStore is a partialStore that asks connected nodes for a corrupt or lost block. No tracker replaces
// a block of MFS on a peer that does not hold the tree's pin. It does not ask under the GC lock, because that takes long.
type fetchingStore struct {
	partialStore
	blocks blockReader
	locked *bool
}

func (s fetchingStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	block, err := s.partialStore.Read(ctx, c)
	if api.CodeOf(err) != api.CodeUnavailable || *s.locked || len(s.core.PeerHost.Network().Peers()) == 0 {
		return block, err
	}
	data, failed := s.blocks.Block(ctx, c)
	if failed != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

func errDisksAbsent(paths []string) error {
	return api.Errorf(api.CodeUnavailable, "MFS or an unfinished pin lacks blocks that may be on a disk that is out of use (%s); "+
		"mount it or, if it is gone, give it up with 'cluster-ctl disks retire --force'", strings.Join(paths, ", "))
}
