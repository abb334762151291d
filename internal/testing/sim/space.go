package sim

import (
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/reserve"
)

// disksDir has the directories of ipfs.disks.
const disksDir = "/disks/"

// spaceLimit has the disks that take packs. The database does not count, because its log would outweigh a test's blocks.
type spaceLimit []limitedDisk

type limitedDisk struct {
	mount, packs string // directories
	bytes        int64  // that packs may take
}

// LimitPacks shrinks the embedded node's disks until its packs can grow by room bytes.
func (p *Peer) LimitPacks(room int64) (lift func()) {
	var limit spaceLimit
	for _, disk := range p.config.IPFSDisks {
		limit = append(limit, limitedDisk{mount: disk, packs: disk})
	}
	if limit == nil {
		limit = spaceLimit{{mount: p.config.Repository(dir), packs: p.ownPacks()}}
	}
	for i, disk := range limit {
		limit[i].bytes = sizeOf(p.fs, packsIn(p.fs, disk.packs)) + room/int64(len(limit))
	}
	p.space.Store(&limit)
	return func() { p.space.Store(nil) }
}

// limitedFS reports the free space that the packs leave on a limited disk, plus what the node keeps free.
// Packs count on the other disks of ipfs.disks too, so that the node spreads them as on real ones.
type limitedFS struct {
	vfs.FS
	raw   vfs.FS // without faults
	limit *atomic.Pointer[spaceLimit]
}

func (f limitedFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	if limit := f.limit.Load(); limit != nil {
		for _, disk := range *limit {
			if strings.HasPrefix(path, disk.mount) {
				free := uint64(int64(reserve.Headroom(diskBytes)) + disk.bytes - sizeOf(f.raw, packsIn(f.raw, disk.packs)))
				return vfs.DiskUsage{TotalBytes: diskBytes, UsedBytes: diskBytes - free, AvailBytes: free}, nil
			}
		}
	}
	usage, err := f.FS.GetDiskUsage(path)
	if strings.HasPrefix(path, disksDir) {
		packs := min(uint64(sizeOf(f.raw, packsIn(f.raw, path))), usage.AvailBytes)
		usage.UsedBytes, usage.AvailBytes = usage.UsedBytes+packs, usage.AvailBytes-packs
	}
	return usage, err
}
