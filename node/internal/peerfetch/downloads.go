package peerfetch

import (
	"context"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// groupSize is how many holders share one download. It limits the copies that the downloader sends.
	groupSize = 5
	// listedBlocks is the minimum number of its latest blocks that a downloader can name.
	listedBlocks = 2048
	// A download has stalled when no block came from outside for silenceFactor times the longest recent
	// interval between blocks, but at least minSilence and at most maxSilence.
	silenceFactor = 3
	minSilence    = 3 * time.Second
	maxSilence    = 20 * time.Second
)

// StateFunc asks the member that runs the given IPFS node about its fetch.
type StateFunc func(ctx context.Context, node peer.ID, of api.FetchQuery) (api.FetchState, error)

// Downloads lets the holders of a pin download it from outside the cluster once: one of them, the
// downloader, uses bitswap, and the others copy its blocks as they arrive. A disagreement costs only
// traffic or time. It is safe for concurrent use.
type Downloads struct {
	members *Members
	ask     StateFunc
	rate    uint64

	mu      sync.Mutex
	running map[target]*Download
}

type target struct {
	root api.Cid
	mode api.PinMode
}

// NewDownloads returns the downloads of a node that fetches at most rate bytes per second (0: no limit).
// If members or ask is nil, the node downloads everything itself.
func NewDownloads(members *Members, ask StateFunc, rate uint64) *Downloads {
	return &Downloads{members: members, ask: ask, rate: rate, running: map[target]*Download{}}
}

// Download is the part of one fetch in a shared download.
type Download struct {
	all    *Downloads
	target target
	self   peer.ID
	others []peer.ID // the other holders of its group

	// Only Copy uses these.
	useComplete bool // a holder with a complete copy is preferred to bitswap
	sawStall    bool // a downloader has stalled, so one that has received nothing yet is not waited for

	mu       sync.Mutex
	stage    api.FetchStage
	blocks   uint64        // stored as a downloader
	latest   []api.Cid     // the last of them
	last     time.Time     // of the last block from outside, or of the first request
	interval time.Duration // the longest recent time between blocks from outside
}

// Begin registers a fetch of the node self until End is called. holders are the nodes of the other
// members that hold the pin. hasOrigins says that bitswap would use nodes outside the cluster even if
// a member has all blocks.
func (d *Downloads) Begin(root api.Cid, mode api.PinMode, self peer.ID, holders []peer.ID, hasOrigins bool) *Download {
	one := &Download{all: d, target: target{root, mode}, self: self, useComplete: hasOrigins}
	if d.members != nil && d.ask != nil {
		one.others = groupOf(self, holders)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running[one.target] = one
	return one
}

// groupOf divides all holders into groups, and returns the others in that of self, sorted.
func groupOf(self peer.ID, holders []peer.ID) []peer.ID {
	all := append([]peer.ID{self}, holders...)
	slices.Sort(all)
	all = slices.Compact(all)
	first := slices.Index(all, self) / groupSize * groupSize
	return slices.DeleteFunc(all[first:min(first+groupSize, len(all))], func(id peer.ID) bool { return id == self })
}

// End removes the fetch from those that State reports.
func (d *Download) End() {
	d.all.mu.Lock()
	defer d.all.mu.Unlock()
	if d.all.running[d.target] == d {
		delete(d.all.running, d.target)
	}
}

// State returns the state of a fetch, and whether it is registered.
func (d *Downloads) State(query api.FetchQuery) (api.FetchState, bool) {
	d.mu.Lock()
	one := d.running[target{query.Cid, query.Mode}]
	d.mu.Unlock()
	if one == nil {
		return api.FetchState{}, false
	}
	state := api.FetchState{Stage: one.currentStage(), Rate: d.rate}
	state.Stored, state.Next = one.list(query.Offset, query.Limit)
	return state, true
}

// list returns stored blocks as api.FetchQuery describes, and the next offset.
func (d *Download) list(offset, limit uint64) ([]api.Cid, uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	first := d.blocks - uint64(len(d.latest))
	if offset < first || offset > d.blocks { // the caller has fallen behind, or the offset is of an earlier attempt
		offset = first
	}
	n := min(limit, d.blocks-offset)
	return slices.Clone(d.latest[offset-first:][:n]), offset + n
}

func (d *Download) storedBlocks() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.blocks
}

func (d *Download) currentStage() api.FetchStage {
	d.mu.Lock()
	defer d.mu.Unlock()
	if delivers(d.stage) && time.Since(d.last) >= min(max(silenceFactor*d.interval, minSilence), maxSilence) {
		return api.FetchStalled
	}
	return d.stage
}

// delivers reports whether a holder in a stage is expected to get more blocks from outside.
func delivers(stage api.FetchStage) bool {
	return stage == api.FetchStarting || stage == api.FetchReceiving
}

func (d *Download) enter(stage api.FetchStage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stage, d.last, d.interval = stage, time.Now(), 0
}

// Stored records that the fetch has stored blocks, and whether any came from outside the cluster.
func (d *Download) Stored(batch []blocks.Block, outside bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stage == api.FetchIdle {
		return
	}
	if len(d.latest) >= 2*listedBlocks {
		d.latest = slices.Delete(d.latest, 0, listedBlocks)
	}
	for _, b := range batch {
		d.latest = append(d.latest, api.NewCid(b.Cid()))
	}
	d.blocks += uint64(len(batch))
	if outside {
		d.stage, d.last, d.interval = api.FetchReceiving, time.Now(), max(time.Since(d.last), d.interval-d.interval/16)
	} else if d.stage == api.FetchStarting { // members have the content, and the others can get it there
		d.stage = api.FetchStalled
	}
}
