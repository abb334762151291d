package survival

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
)

const (
	unfinished = api.StatusPinQueued | api.StatusPinning | api.StatusPinError | api.StatusUnexpectedlyUnpinned
	// maxUnfinished limits the unfinished replicas of all peers that a count holds in memory, to about 100 MB.
	maxUnfinished = 1 << 20
	listTimeout   = 10 * time.Second
	// pausePerListed limits the traffic that many unfinished pins cause between zones.
	pausePerListed = 2 * time.Millisecond
)

// count is the result of one scan of the pinset.
type count struct {
	topology   string
	began      time.Time     // by the wall clock
	unreadable []pinSet      // by zone
	avoidable  pinSet        // unreadable without some zone, although a better spread exists
	named      []uint64      // by zone, the unreadable pins whose holders a user named
	misplaced  bool          // some pin can be spread better
	unlisted   []peer.ID     // they are up, but did not list all the pins that they lack
	pause      time.Duration // before the next count of the same peers
}

// pinSet counts pins, each once with all its shards.
type pinSet struct {
	pins    uint64
	first   api.Cid
	layouts owner.Set
}

func (p *pinSet) add(root api.Pin) {
	if p.pins == 0 {
		p.first, p.layouts = root.Cid, owner.Set{}
	}
	if p.layouts.Add(root) {
		p.pins++
	}
}

// scan is the working state of a count.
type scan struct {
	*Survey
	count
	members *members
	doubts  []api.Doubt
	lacks   []map[api.Cid]bool         // by member; nil if it is down or unlisted
	asked   map[api.Cid]copies.Reports // about the current page
}

// countPins asks the peers that are up for their unfinished pins, and takes their other pins as complete.
func (s *Survey) countPins(ctx context.Context, m *members) (*count, error) {
	c := &scan{Survey: s, members: m, doubts: s.Peers.Doubts(), lacks: make([]map[api.Cid]bool, len(m.all)),
		count: count{topology: m.topology(), began: s.Relocator.Wall().UTC(), unreadable: make([]pinSet, len(m.zones)),
			named: make([]uint64, len(m.zones))}}
	var lists sync.WaitGroup
	for _, i := range m.up {
		lists.Go(func() { c.lacks[i] = s.unfinishedAt(ctx, m.all[i].ID, maxUnfinished/len(m.up)) })
	}
	lists.Wait()
	for _, i := range m.up {
		if c.pause += time.Duration(len(c.lacks[i])) * pausePerListed; c.lacks[i] == nil {
			c.unlisted = append(c.unlisted, m.all[i].ID)
		}
	}
	start := time.Now()
	for page, err := range s.Relocator.SlowPages(ctx, api.PinFilter{}) {
		if err != nil {
			return nil, err
		}
		c.asked = map[api.Cid]copies.Reports{}
		c.ask(ctx, slices.DeleteFunc(slices.Clone(page), c.listsCover))
		consider := s.Pins.Consider()
		for _, pin := range page {
			c.add(ctx, pin, consider)
		}
	}
	c.pause = min(c.pause, idleInterval) + time.Since(start)
	return new(c.count), ctx.Err()
}

// unfinishedAt returns the pins that a peer lacks, or nil if it cannot list them or they exceed limit.
func (s *Survey) unfinishedAt(ctx context.Context, id peer.ID, limit int) map[api.Cid]bool {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	lacks := map[api.Cid]bool{}
	for _, query := range []api.StatusQuery{packloss.Probe(), {Filter: unfinished, Holdings: true, SignedOnce: true}} {
		for info, err := range s.Statuses.StatusesAt(ctx, id, query) {
			if err != nil || len(lacks) == limit {
				return nil
			}
			lacks[info.Cid] = true
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return lacks
}

func (c *scan) add(ctx context.Context, pin api.Pin, consider func(api.Pin) (allocator.Decision, error)) {
	form := layout.Of(pin)
	if form.Coded() && !form.FirstOfStripe() {
		return
	}
	var parts []api.Pin // the pin, or the shards of its stripe
	var sources [][]int // the holders of each
	now := form.OfStripe(c.State, func(part api.Pin) bool {
		complete, possible := c.holders(ctx, part)
		parts, sources = append(parts, part), append(sources, complete)
		return possible
	})
	decision, misplaced := c.Relocator.BetterSpread(pin, consider)
	c.misplaced = c.misplaced || misplaced && (now.Readable() || len(decision.Added) == 0)
	if !now.Readable() {
		return
	}
	exposed := false
	for z, zone := range c.members.zones {
		left := 0
		for _, holders := range sources {
			left += min(1, zone.Outside(holders))
		}
		if left >= now.Needed {
			continue
		}
		root := owner.Of(c.State, pin)
		if whole := layout.Of(root); form.IsPart() && !(whole.Contains(pin) && whole.DependsOnShards()) {
			return // no read needs this shard
		}
		if c.unreadable[z].add(root); !form.IsPart() && !misplaced && len(pin.UserAllocations) > 0 {
			c.named[z]++
		}
		if !exposed && (misplaced || form.Coded() && anyMisplaced(parts, consider)) {
			c.avoidable.add(root)
		}
		exposed = true
	}
}

// anyMisplaced reports whether a shard of a stripe is moving to a better peer, or will.
func anyMisplaced(shards []api.Pin, consider func(api.Pin) (allocator.Decision, error)) bool {
	return slices.ContainsFunc(shards, func(shard api.Pin) bool {
		decision, err := consider(shard) // repair reports the error
		return err == nil && len(decision.Misplaced) > 0
	})
}

// allocated returns the members to which a pin is allocated.
func (m *members) allocated(pin api.Pin) (holders []int) {
	if pin.IsEverywhere() {
		return slices.Concat(m.up, m.doubtful)
	}
	for _, id := range pin.Allocations {
		if i, member := m.at[id]; member {
			holders = append(holders, i)
		}
	}
	return holders
}

// listsCover reports whether the holders had seen this revision of a pin when they listed what they lack.
func (c *scan) listsCover(pin api.Pin) bool {
	return !slices.ContainsFunc(c.members.allocated(pin), func(i int) bool { return c.lacks[i] != nil && pin.Revision > c.members.looked(i) })
}

// ask gets the holders' reports on pins that their lists do not cover.
func (c *scan) ask(ctx context.Context, pins []api.Pin) {
	for batch := range slices.Chunk(pins, relocate.BatchSize) {
		for _, info := range c.Relocator.Ask.Holdings(ctx, batch...) {
			c.asked[info.Cid] = copies.In(info)
			c.pause += pausePerListed
		}
	}
}

// holders returns the members that are up and have all of a pin, and whether any that is not down may have it.
func (c *scan) holders(ctx context.Context, pin api.Pin) (complete []int, possible bool) {
	m, covered := c.members, c.listsCover(pin)
	if _, asked := c.asked[pin.Cid]; !covered && !asked { // a shard from another page
		c.ask(ctx, []api.Pin{pin})
	}
	for _, i := range m.allocated(pin) {
		id, has := m.all[i].ID, !c.lacks[i][pin.Cid]
		if !covered {
			holder := c.asked[pin.Cid].Holder(id)
			has, possible = holder.Complete(), possible || c.lacks[i] != nil && holder.MayBeComplete()
		}
		doubted := slices.ContainsFunc(c.doubts, func(d api.Doubt) bool { return d.Cid == pin.Cid && d.Peer == id })
		if c.lacks[i] != nil && has && !doubted {
			complete = append(complete, i)
		}
		possible = possible || slices.Contains(c.unlisted, id) || slices.Contains(m.doubtful, i)
	}
	return complete, possible || len(complete) > 0
}
