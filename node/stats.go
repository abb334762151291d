package node

import (
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

type counters struct {
	fetchedBlocks, fetchedBytes    atomic.Uint64
	collections, collectionsFailed atomic.Uint64
	collectionTime                 atomic.Uint64 // nanoseconds
	removedBlocks, freedBytes      atomic.Uint64
}

func (c *counters) addFetched(batch []blocks.Block) {
	c.fetchedBlocks.Add(uint64(len(batch)))
	c.fetchedBytes.Add(uint64(totalSize(batch)))
}

func totalSize(batch []blocks.Block) (bytes int) {
	for _, b := range batch {
		bytes += len(b.RawData())
	}
	return bytes
}

func (c *counters) addRemoved(size int) {
	c.removedBlocks.Add(1)
	c.freedBytes.Add(uint64(max(size, 0)))
}

func (c *counters) addGCRun(took time.Duration, err error) {
	c.collections.Add(1)
	if err != nil {
		c.collectionsFailed.Add(1)
	}
	c.collectionTime.Add(uint64(took))
}

// Stats returns a snapshot of the node's counters without disk access. Connection and corruption
// figures are zero while the node is not open.
func (n *Node) Stats() contract.Stats {
	c := &n.counters
	out := contract.Stats{
		FetchedCount: c.fetchedBlocks.Load(), FetchedBytes: c.fetchedBytes.Load(),
		FetchWaited: n.limiter.Waited(), FetchHeld: n.fetchBuffer.held.Load(),
		Collections: c.collections.Load(), CollectionsFailed: c.collectionsFailed.Load(),
		CollectionTime:  time.Duration(c.collectionTime.Load()),
		CollectedBlocks: c.removedBlocks.Load(), CollectedBytes: c.freedBytes.Load(),
	}
	o := n.ops.current()
	if o == nil {
		return out
	}
	out.Connected = o.core.PeerHost.Network().Peers()
	out.Verified, out.DamageFound, out.Damaged = o.corrupt.Counts()
	return out
}

// Conditions returns the node's active alerts.
func (n *Node) Conditions() []api.Condition {
	o := n.ops.current()
	if o == nil {
		return nil
	}
	out := append(o.corrupt.Conditions(time.Now()), n.config.Denied.Conditions()...)
	out = append(out, o.missingRoot.conditions()...)
	out = append(out, n.recovery.Conditions()...)
	out = append(out, o.mounts.Conditions()...)
	out = append(out, diskConditions(n.Disks())...)
	if n.config.Public {
		out = append(out, n.offline.conditions(o.core.PeerHost.Network().Peers(), n.peers.memberSet())...)
	}
	return append(out, n.gc.conditions()...)
}

// publicState implements nodeseam.Local.Public.
func (n *Node) publicState() (*api.PublicPeer, []api.Condition) {
	o := n.ops.current()
	if o == nil || !n.config.Public || n.config.onLoopback() || o.core.DHT == nil {
		return nil, nil
	}
	return n.peers.visibility.Update(announce.Gather(o.core, n.peers.inCluster), n.config.Wall())
}

// Damaged lists the corrupt or lost blocks, including those found in earlier runs, that have not
// been replaced or collected yet. The CIDs have the raw codec, because the store keeps only hashes.
// These blocks count as missing: Complete is false for a pin that needs one, and Fetch downloads it
// again. The list is empty while the node is not open. It has at most 10,000 blocks; further ones
// corrupt ones appear as those are repaired. Of missing packs it has at most 5,000 blocks.
func (n *Node) Damaged() []cid.Cid {
	o := n.ops.current()
	if o == nil {
		return nil
	}
	return o.corrupt.List()
}

// DamageFound returns a channel that receives when a block is found damaged or Damaged grows, and once at
// start if it is not empty. Notifications are coalesced, so the receiver should read Damaged and check its
// pins with Complete.
func (n *Node) DamageFound() <-chan struct{} { return n.damageFound }
