package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/testing/simnode"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

const (
	packSuffix = ".car"
	diskBytes  = 1 << 40 // the size that each disk of an embedded node reports
)

// configureEmbedded sets the defaults for embedded nodes: a private cluster that admits the origin, and
// the shortest scrub interval.
func (w *world) configureEmbedded(c *config.Config) {
	c.IPFSPublic, c.IPFSAdmit, c.ScrubInterval = false, []string{w.Origin.ID().String()}, time.Hour
	for i := range w.options.Disks {
		c.IPFSDisks = append(c.IPFSDisks, fmt.Sprint(disksDir, i))
	}
}

// embed makes a process run the embedded node, if the options ask for it. The node's repository and
// disks are in the peer's file system, so a crash cuts the power of all at once.
func (p *Peer) embed(proc *process, seams *daemon.Seams) error {
	if !p.world.options.Embedded {
		return nil
	}
	self, err := identity(p.number, "ipfs")
	if err != nil {
		return err
	}
	keys, err := simnode.OpenKeystore(p.fs, p.fs.PathJoin(p.config.Repository(dir), "keystore"))
	if err != nil {
		return err
	}
	host, l := p.world.swarm.Enter(p.IPFS, multiaddr.StringCast(fmt.Sprintf("/memory/%d", 1000+p.number))), p.world.options.Limits
	seams.Node, seams.Embedded = nil, &nodeseam.Seams{
		FS: limitedFS{nodeFS{proc.disks.withProbes(p.withPackFaults(p.fs)), &p.full}, p.fs, &p.space}, BeforeWrite: proc.disks.wait,
		Key: self.Key, Keys: keys, Host: host.Libp2p(), Bitswap: host.Bitswap(), Remind: host.Remind,
		Limits: nodeseam.Limits{PackBytes: l.PackBytes, LargeBlockBytes: l.LargeBlockBytes, GCBatch: l.GCBatch, GCMarks: l.GCMarks, LostBlocks: l.LostBlocks},
		Opened: func(n nodeseam.Node) {
			proc.node.Store(&n)
			host.Open(n)
		},
	}
	return nil
}

// withPackFaults wraps fs so that p.fault makes reads and writes of packs fail. The database is excluded,
// because Pebble exits if it cannot write.
func (p *Peer) withPackFaults(fs vfs.FS) vfs.FS {
	var count atomic.Int64
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		fault := p.fault.Load()
		if fault == nil || !strings.HasSuffix(op.Path, packSuffix) || (*fault)(fake.Op{Name: "pack", N: int(count.Add(1))}) == nil {
			return nil
		}
		return syscall.EIO
	}))
}

// nodeFS reports that each disk is half full, or full. Writes succeed either way.
type nodeFS struct {
	vfs.FS
	full *atomic.Bool
}

func (f nodeFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if f.full.Load() {
		return vfs.DiskUsage{TotalBytes: diskBytes, UsedBytes: diskBytes}, nil
	}
	return vfs.DiskUsage{TotalBytes: diskBytes, UsedBytes: diskBytes / 2, AvailBytes: diskBytes / 2}, nil
}

// on returns fs with the limit that a pinset takes from its file system.
func (l Limits) on(fs vfs.FS) vfs.FS {
	if l.ChangeFeed == 0 {
		return fs
	}
	return feedLimitFS{fs, uint64(l.ChangeFeed)}
}

type feedLimitFS struct {
	vfs.FS
	limit uint64
}

func (f feedLimitFS) ChangeFeedLimit() uint64 { return f.limit }

// embedded returns the peer's running embedded node.
func (p *Peer) embedded() (nodeseam.Node, error) {
	if proc := p.proc.Load(); proc != nil && proc.node.Load() != nil {
		return *proc.node.Load(), nil
	}
	return nil, api.Errorf(api.CodeUnavailable, "%s has no running embedded node", p.Name)
}

// nodePins returns the cluster's pins on the peer's node, and a check of a block that the node does not notice.
func (p *Peer) nodePins() (pins []cid.Cid, intact func(cid.Cid) bool, _ error) {
	if !p.world.options.Embedded {
		return p.Disk.Pins(), p.Disk.Has, nil
	}
	node, err := p.embedded()
	if err != nil {
		return nil, nil, err
	}
	pins, err = node.Pins(context.Background())
	return pins, p.HasIntact, err
}

// HasIntact reports whether the running embedded node can read a block. It does not make the node notice
// corruption.
func (p *Peer) HasIntact(c cid.Cid) bool {
	node, err := p.embedded()
	return err == nil && node.Intact(context.Background(), c)
}

// StoredBlocks returns the blocks of the running embedded node under raw CIDs, corrupt ones included. It
// leaves out the empty directory, which is the first MFS root, and reads no block.
func (p *Peer) StoredBlocks() ([]cid.Cid, error) {
	node, err := p.embedded()
	if err != nil {
		return nil, err
	}
	return node.Blocks(context.Background())
}

// LoseDisk removes one of ipfs.disks for ever. As after a lazy unmount, open files remain usable.
func (p *Peer) LoseDisk(i int) {
	p.world.t.Helper()
	disk := p.config.IPFSDisks[i]
	if err := errors.Join(p.fs.RemoveAll(disk), atomicfile.SyncDir(p.fs, p.fs.PathDir(disk))); !p.lost.Load() {
		p.world.must(err)
	}
}

// ownPacks returns the repository's directory for packs.
func (p *Peer) ownPacks() string { return p.fs.PathJoin(p.config.Repository(dir), "pebbleds-packs") }

// packs returns the paths of the peer's pack files.
func (p *Peer) packs() []string {
	return packsIn(p.fs, append([]string{p.ownPacks()}, p.config.IPFSDisks...)...)
}

func packsIn(fs vfs.FS, places ...string) (paths []string) {
	for _, place := range places {
		names, _ := fs.List(place) // it may be lost, or not exist yet
		for _, name := range names {
			if strings.HasSuffix(name, packSuffix) {
				paths = append(paths, fs.PathJoin(place, name))
			}
		}
	}
	return paths
}

// PackBytes returns the total size of the peer's pack files.
func (p *Peer) PackBytes() int64 { return sizeOf(p.fs, p.packs()) }

func sizeOf(fs vfs.FS, packs []string) (total int64) {
	for _, path := range packs {
		if info, err := fs.Stat(path); err == nil { // GC may have removed it
			total += info.Size()
		}
	}
	return total
}

// Rot flips a bit of a block in the peer's packs. The node notices it only when it reads the block. It
// reports whether there was an intact copy. While the peer is down, one that GC has not yet removed from
// its pack counts too.
func (p *Peer) Rot(c cid.Cid) bool {
	c = cid.NewCidV1(cid.Raw, c.Hash())
	if stored, err := p.StoredBlocks(); err == nil && !slices.Contains(stored, c) {
		return false
	}
	return p.rotInPacks(c)
}

// rotInPacks corrupts every intact copy of the block with a raw CID.
func (p *Peer) rotInPacks(c cid.Cid) (found bool) {
	synctest.Wait() // so that the node moves no pack meanwhile
	for _, path := range p.packs() {
		data, err := atomicfile.Read(p.fs, path)
		p.world.must(err)
		for _, at := range copiesOf(c, data) {
			file, err := p.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
			p.world.must(err)
			_, err = file.WriteAt([]byte{data[at] ^ 1}, int64(at))
			p.world.must(errors.Join(err, file.Sync(), file.Close()))
			found = true
		}
	}
	return found
}

// copiesOf returns the offset of the last byte of each intact copy of a block in a pack. It searches
// instead of parsing, because a power cut leaves holes.
func copiesOf(c cid.Cid, pack []byte) (offsets []int) {
	key := c.Bytes()
	for start := 0; ; start++ {
		skip := bytes.Index(pack[start:], key)
		if skip < 0 {
			return offsets
		}
		start += skip
		for width := 1; width <= min(start, binary.MaxVarintLen32); width++ { // of the length before the CID
			length, n := binary.Uvarint(pack[start-width : start])
			end := start + int(length)
			if n != width || end <= start+len(key) || end > len(pack) {
				continue
			}
			if sum, err := c.Prefix().Sum(pack[start+len(key) : end]); err == nil && sum == c {
				offsets = append(offsets, end-1)
			}
		}
	}
}
