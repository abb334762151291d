package fake

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// Disk is the persistent state of a node: identity, blocks and pins. Only one running node can use
// it at a time.
type Disk struct {
	id peer.ID

	mu       sync.Mutex
	wipes    int    // number of calls of Wipe
	capacity uint64 // in bytes; 0 means no limit
	used     uint64
	blocks   map[string][]byte // by multihash
	unsynced map[string]bool   // blocks that a crash loses
	own      map[cid.Cid]api.PinMode
	user     map[cid.Cid]api.PinMode
	damaged  map[string]bool // blocks found corrupt, which count as missing
	holder   *Node           // the running node, or nil
}

// NewDisk returns an empty disk for a node with the given identity.
func NewDisk(id peer.ID) *Disk {
	return &Disk{id: id, blocks: map[string][]byte{}, unsynced: map[string]bool{}, damaged: map[string]bool{},
		own: map[cid.Cid]api.PinMode{}, user: map[cid.Cid]api.PinMode{}}
}

// SetCapacity sets the capacity in bytes; 0 means no limit. A disk that already holds more is full.
func (d *Disk) SetCapacity(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = bytes
}

// Crash simulates a power failure: blocks written since the last Sync, Pin or Unpin are lost, and
// the running node can no longer write. The caller should then stop the node.
func (d *Disk) Crash() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key := range d.unsynced {
		d.used -= uint64(len(d.blocks[key]))
		delete(d.blocks, key)
	}
	clear(d.unsynced)
	d.holder = nil
}

// Lose removes a block silently, as a bad sector would.
func (d *Disk) Lose(c cid.Cid) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.remove(dag.Key(c))
}

// Damage corrupts a block and lets the running node detect it at once. The block is then missing
// and listed by Damaged.
func (d *Disk) Damage(c cid.Cid) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.markCorrupt(dag.Key(c))
}

// markCorrupt removes a block, lists it as corrupt and notifies the node. d.mu must be held.
func (d *Disk) markCorrupt(key string) {
	d.remove(key)
	d.damaged[key] = true
	if d.holder != nil {
		d.holder.signalDamage()
	}
}

// Spoil corrupts a block silently. The next read detects it, with the same effect as Damage.
func (d *Disk) Spoil(c cid.Cid) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if data := slices.Clone(d.blocks[dag.Key(c)]); len(data) > 0 {
		data[0] ^= 1
		d.blocks[dag.Key(c)] = data
	}
}

// Scrub reads all blocks, which detects the corrupt ones.
func (d *Disk) Scrub() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(d.blocks)) {
		_, _ = d.read(key)
	}
}

// Wipe empties the disk and changes its RepoID, but keeps the node's identity. No node may be
// running on it.
func (d *Disk) Wipe() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.wipes++
	d.used = 0
	clear(d.blocks)
	clear(d.unsynced)
	clear(d.damaged)
	clear(d.own)
	clear(d.user)
}

// PinByUser pins as a user of the node would, bypassing the cluster. An empty mode unpins.
func (d *Disk) PinByUser(c cid.Cid, mode api.PinMode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if mode == "" {
		delete(d.user, c)
		return
	}
	d.user[c] = mode
}

// PinnedByUser returns the mode of the user's pin, or "".
func (d *Disk) PinnedByUser(c cid.Cid) api.PinMode {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.user[c]
}

// Pins returns the cluster's pins, ordered by CID bytes.
func (d *Disk) Pins() []cid.Cid {
	d.mu.Lock()
	defer d.mu.Unlock()
	return sortedCids(d.own)
}

// Has reports whether a block is stored intact. Unlike a read, it does not mark a corrupt block.
func (d *Disk) Has(c cid.Cid) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	data, ok := d.blocks[dag.Key(c)]
	return ok && hasHash(dag.Key(c), data)
}

// Blocks returns what is stored, including corrupt data, under raw CIDs. The caller must not modify the bytes.
func (d *Disk) Blocks() map[cid.Cid][]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := make(map[cid.Cid][]byte, len(d.blocks))
	for key, data := range d.blocks {
		all[cid.NewCidV1(cid.Raw, []byte(key))] = data
	}
	return all
}

func (d *Disk) block(key string) ([]byte, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.read(key)
}

// read returns a block, or marks it corrupt if its hash does not match (INV-BYTES).
func (d *Disk) read(key string) ([]byte, bool) {
	data, ok := d.blocks[key]
	if !ok || hasHash(key, data) {
		return data, ok
	}
	d.markCorrupt(key)
	return nil, false
}

func hasHash(key string, data []byte) bool {
	c := cid.NewCidV1(cid.Raw, []byte(key))
	sum, err := c.Prefix().Sum(data)
	return err == nil && sum.Equals(c)
}

func (d *Disk) acquire(n *Node) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.holder != nil {
		return false
	}
	d.holder = n
	return true
}

// release syncs the disk, as a clean shutdown would, and detaches the node.
func (d *Disk) release(n *Node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.holder == n {
		clear(d.unsynced)
		d.holder = nil
	}
}

func (d *Disk) remove(key string) {
	d.used -= uint64(len(d.blocks[key]))
	delete(d.blocks, key)
	delete(d.unsynced, key)
	delete(d.damaged, key)
}

func (d *Disk) free() uint64 {
	if d.capacity == 0 {
		return 1 << 40
	}
	return d.capacity - min(d.capacity, d.used)
}

// write applies change for n, unless Crash has detached n.
func (d *Disk) write(n *Node, change func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.holder != n {
		return api.Errorf(api.CodeUnavailable, "the disk is detached")
	}
	return change()
}

func sortedCids(pins map[cid.Cid]api.PinMode) []cid.Cid {
	return slices.SortedFunc(maps.Keys(pins), func(a, b cid.Cid) int { return strings.Compare(a.KeyString(), b.KeyString()) })
}
