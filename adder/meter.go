package adder

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// meter measures an add against its namespace's quota. It stops the upload when the distinct blocks
// exceed the quota, and remembers their links, so that each root gets the size that dag.Walk would
// report on a peer that stores it. A nil meter does nothing.
type meter struct {
	quota  *quota
	memory *reservation

	index map[blockKey]uint32 // position of each block in nodes
	nodes []meteredNode
	bytes uint64             // total size of the distinct blocks received
	sizes map[cid.Cid]uint64 // DAG size of each root; set by measure

	surveyed uint64 // the size of the only root according to a destination, if blocks were omitted

	copying bool // further blocks come from the cluster, not from the client
}

// meteredNode is a block that was received or linked to.
type meteredNode struct {
	links    []uint32
	size     uint32
	walk     uint32 // number of the last walk that counted the block
	received bool
	uploaded bool // the client sent it
}

// newMeter returns a meter that checks an add against quota, or nil if quota is nil.
func newMeter(quota *quota, memory *reservation) *meter {
	if quota == nil {
		return nil
	}
	return &meter{quota: quota, memory: memory, index: make(map[blockKey]uint32), sizes: make(map[cid.Cid]uint64)}
}

// add counts a block of the upload. It fails with api.CodeOverQuota if the namespace's quota is exceeded.
func (m *meter) add(ctx context.Context, c cid.Cid, data []byte) error {
	if m == nil {
		return nil
	}
	at, err := m.node(c)
	if err != nil || m.nodes[at].received {
		return err
	}
	m.bytes += uint64(len(data))
	if err := m.quota.check(ctx, m.bytes, 1); err != nil {
		return err
	}
	if err := m.quota.deps.Unpinned.CheckFailed(m.quota.namespace, m.bytes); err != nil {
		return err
	}
	if m.nodes[at].uploaded = !m.copying; !m.quota.pins && !m.copying {
		if err := m.quota.deps.Unpinned.Charge(m.quota.namespace, int64(len(data))); err != nil {
			return err
		}
	}
	return m.receive(at, c, data)
}

// has reports whether the block of c has been counted.
func (m *meter) has(c cid.Cid) bool {
	if m == nil {
		return false
	}
	at, known := m.index[keyOf(c)]
	return known && m.nodes[at].received
}

// node returns the position of c in nodes, adding it if it is new. An identity CID's block counts
// as received.
func (m *meter) node(c cid.Cid) (uint32, error) {
	key := keyOf(c)
	if at, ok := m.index[key]; ok {
		return at, nil
	}
	if err := m.memory.acquire(bytesPerMetered); err != nil {
		return 0, err
	}
	at := uint32(len(m.nodes))
	m.index[key], m.nodes = at, append(m.nodes, meteredNode{})
	if block, ok := dag.Identity(c); ok {
		return at, m.receive(at, c, block.RawData())
	}
	return at, nil
}

// receive records the size and links of a block.
func (m *meter) receive(at uint32, c cid.Cid, data []byte) error {
	m.nodes[at].size, m.nodes[at].received = uint32(len(data)), true
	if c.Type() == cid.DagProtobuf && dag.IsDataOnly(data, len(data)) {
		return nil
	}
	links, _, err := decodeBlock(m.memory, c, data)
	if err != nil {
		return err
	}
	if err := m.memory.acquire(len(links) * bytesPerLink); err != nil {
		return err
	}
	children := make([]uint32, 0, len(links))
	for i, link := range links {
		if i > 0 && link == links[i-1] { // a run of identical blocks counts once
			continue
		}
		child, err := m.node(link)
		if err != nil {
			return err
		}
		children = append(children, child)
	}
	m.nodes[at].links = children
	return nil
}

// measure computes the size of each complete root. It fails with api.CodeOverQuota unless all of them fit
// the quota together, so that either all or none are pinned.
func (m *meter) measure(ctx context.Context, roots []api.AddedOutput) error {
	if m == nil {
		return nil
	}
	var total uint64
	for _, root := range roots {
		if _, measured := m.sizes[root.Cid.Cid]; measured || root.Missing != nil {
			continue
		}
		if err := ctx.Err(); err != nil {
			return uploadError(ctx, err)
		}
		at, err := m.node(root.Cid.Cid)
		if err != nil {
			return err
		}
		size := max(m.walk(at, uint32(len(m.sizes)+1)), m.surveyed)
		m.sizes[root.Cid.Cid], total = size, total+size
		if err := m.quota.check(ctx, total, len(m.sizes)); err != nil {
			return err
		}
		if !m.quota.pins {
			m.quota.deps.Unpinned.NoteRoot(m.quota.namespace, root.Cid.Cid, min(size, m.bytes))
		}
	}
	return m.chargeUnpinned()
}

// chargeUnpinned counts the blocks of a CAR that no complete root needs, like those of an add without a pin.
func (m *meter) chargeUnpinned() error {
	var bytes int64
	for _, node := range m.nodes {
		if node.uploaded && node.walk == 0 {
			bytes += int64(node.size)
		}
	}
	if bytes == 0 || !m.quota.pins || !m.quota.car {
		return nil
	}
	return m.quota.deps.Unpinned.Charge(m.quota.namespace, bytes)
}

// setSize records the size of the only root, some of whose blocks the meter will not see.
func (m *meter) setSize(size uint64) {
	if m != nil {
		m.surveyed = size
	}
}

// beginCopying marks the end of the blocks that the client sends.
func (m *meter) beginCopying() {
	if m != nil {
		m.copying = true
	}
}

// walk returns the size of the DAG below root. As in dag.Walk, each block counts once.
// Each walk needs a new number above 0.
func (m *meter) walk(root, number uint32) (size uint64) {
	for stack := []uint32{root}; len(stack) > 0; {
		node := &m.nodes[stack[len(stack)-1]]
		stack = stack[:len(stack)-1]
		if node.walk != number {
			node.walk = number
			size += uint64(node.size)
			stack = append(stack, node.links...)
		}
	}
	return size
}

// size returns the measured size of a root, or 0 if it was not measured.
func (m *meter) size(root cid.Cid) uint64 {
	if m == nil {
		return 0
	}
	return m.sizes[root]
}
