package adder

import (
	"cmp"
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

	graph *graph
	bytes uint64             // total size of the distinct blocks received
	sizes map[cid.Cid]uint64 // DAG size of each root; set by measure

	surveyed uint64 // the size of the only root according to a destination, if blocks were omitted

	copying bool // further blocks come from the cluster, not from the client
}

// newMeter returns a meter that checks an add against quota, or nil if quota is nil.
func newMeter(quota *quota, memory *reservation) *meter {
	if quota == nil {
		return nil
	}
	return &meter{quota: quota, memory: memory, graph: newGraph(memory, bytesPerMetered), sizes: make(map[cid.Cid]uint64)}
}

// add counts a block of the upload. It fails with api.CodeOverQuota if the namespace's quota is exceeded.
func (m *meter) add(ctx context.Context, c cid.Cid, data []byte) error {
	if m == nil {
		return nil
	}
	at, known, err := m.node(c)
	if err != nil || known && m.graph.node(at).source != notReceived {
		return err
	}
	m.bytes += uint64(len(data))
	if err := m.quota.check(ctx, m.bytes, 1); err != nil {
		return err
	}
	if err := m.quota.deps.Unpinned.CheckFailed(m.quota.namespace, m.bytes); err != nil {
		return err
	}
	if m.copying {
		return m.receive(at, c, data, fromElsewhere)
	}
	if !m.quota.pins {
		if err := m.quota.deps.Unpinned.Charge(m.quota.namespace, int64(len(data))); err != nil {
			return err
		}
	}
	return m.receive(at, c, data, fromClient)
}

// has reports whether the block of c has been counted.
func (m *meter) has(c cid.Cid) bool {
	if m == nil {
		return false
	}
	at, known := m.graph.find(keyOf(c))
	return known && m.graph.node(at).source != notReceived
}

// node returns the position of c in the graph, adding it unless it is known. An identity CID's block counts
// as known and received.
func (m *meter) node(c cid.Cid) (at uint32, known bool, err error) {
	if at, known, err = m.graph.number(c); known || err != nil {
		return at, known, err
	}
	if block, ok := dag.Identity(c); ok {
		return at, true, m.receive(at, c, block.RawData(), fromElsewhere)
	}
	return at, false, nil
}

// receive records the size and links of a block.
func (m *meter) receive(at uint32, c cid.Cid, data []byte, source blockSource) error {
	state := blockState{size: uint32(len(data)), source: source}
	if c.Type() == cid.DagProtobuf && dag.IsDataOnly(data, len(data)) {
		return m.graph.define(at, graphNode{blockState: state})
	}
	links, _, err := decodeBlock(m.memory, c, data)
	if err != nil {
		return err
	}
	children := make([]uint32, 0, len(links))
	for i, link := range links {
		if i > 0 && link == links[i-1] { // a run of identical blocks counts once
			continue
		}
		child, _, err := m.node(link)
		if err != nil {
			return err
		}
		children = append(children, child)
	}
	return m.graph.define(at, graphNode{state, children})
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
		at, _, err := m.node(root.Cid.Cid)
		if err != nil {
			return err
		}
		size, err := m.walk(ctx, at, uint32(len(m.sizes)+1))
		if err := cmp.Or(err, m.graph.err(), ctx.Err()); err != nil {
			return uploadError(ctx, err)
		}
		size = max(size, m.surveyed)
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
	if !m.quota.pins || !m.quota.car {
		return nil
	}
	var bytes int64
	for at := range m.graph.count {
		if node := m.graph.node(at); node.source == fromClient && node.walk == 0 {
			bytes += int64(node.size)
		}
	}
	if err := m.graph.err(); bytes == 0 || err != nil {
		return err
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
// Each walk needs a new number above 0. It stops early if ctx ends.
func (m *meter) walk(ctx context.Context, root, number uint32) (size uint64, _ error) {
	pending := frontier{memory: m.memory}
	defer pending.release()
	for stack := []uint32{root}; len(stack) > 0 && ctx.Err() == nil; {
		node, first := m.graph.reach(stack[len(stack)-1], number)
		stack = stack[:len(stack)-1]
		if first {
			if err := pending.fit(len(stack) + len(node.links)); err != nil {
				return 0, err
			}
			size += uint64(node.size)
			stack = append(stack, node.links...)
		}
	}
	return size, nil
}

// size returns the measured size of a root, or 0 if it was not measured.
func (m *meter) size(root cid.Cid) uint64 {
	if m == nil {
		return 0
	}
	return m.sizes[root]
}
