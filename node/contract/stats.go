package contract

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Stats holds a node's gauges and its counters since it was created.
type Stats struct {
	Connected    []peer.ID // currently connected nodes
	Verified     uint64    // blocks read from disk that matched their hash
	Damaged      int       // blocks that are currently corrupt
	DamageFound  uint64    // blocks found corrupt in total
	FetchedCount uint64    // blocks received from other nodes
	FetchedBytes uint64
	FetchHeld    int64         // bytes received but not yet written
	FetchWaited  time.Duration // total time that fetches waited for the rate limiter

	Collections       uint64        // GC runs, including failed ones
	CollectionsFailed uint64        // failed GC runs
	CollectionTime    time.Duration // total duration of GC runs
	CollectedBlocks   uint64
	CollectedBytes    uint64 // total size of the collected blocks
}

// Announcing is the progress of announcing the node's content to the public network.
type Announcing struct {
	Online    bool          // the node is connected to that network
	Scheduled uint64        // CIDs that are reannounced periodically
	Waiting   uint64        // CIDs not announced yet
	Late      time.Duration // approximately how overdue the oldest reannouncement is
	Announced uint64        // announcements, counting each repeat of a CID
	Failed    uint64        // failed announcements, counted per CID
}
