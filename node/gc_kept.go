package node

import (
	"cmp"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxKeptOwners is how many owners of leases the outcome of a GC names.
const maxKeptOwners = 20

// keptBlocks counts what a GC run keeps beyond the node's pins.
type keptBlocks struct {
	leased     map[string]api.GCKept // by owner
	unfinished api.GCKept
}

func (k *keptBlocks) addLeased(owner string, size int) {
	if k.leased == nil {
		k.leased = map[string]api.GCKept{}
	}
	one := k.leased[owner]
	k.leased[owner] = api.GCKept{Reason: "upload", For: owner, Blocks: one.Blocks + 1, Bytes: one.Bytes + uint64(max(size, 0))}
}

func (k *keptBlocks) addUnfinished(size int) {
	k.unfinished = api.GCKept{Reason: "unfinished", For: "MFS, pins that still need copies, and unpinned content that those may link to",
		Blocks: k.unfinished.Blocks + 1, Bytes: k.unfinished.Bytes + uint64(max(size, 0))}
}

func (k *keptBlocks) list() (kept []api.GCKept) {
	for _, one := range k.leased {
		kept = append(kept, one)
	}
	if k.unfinished.Blocks > 0 {
		kept = append(kept, k.unfinished)
	}
	slices.SortFunc(kept, func(a, b api.GCKept) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.For, b.For)) })
	return kept[:min(len(kept), maxKeptOwners)]
}
