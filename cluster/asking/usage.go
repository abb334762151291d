package asking

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// sizeBatch is the number of pins per size request.
const sizeBatch = 1024

// Usage returns the storage used by the pins that filter selects. For the entire pinset it sums the
// peers' last reports, which is cheap and a few seconds old, and queries only pins that their first
// holder does not report. With a filter, or for one of several namespaces, it queries every
// selected pin.
func (c *Statuses) Usage(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	if filter.SelectsAll() && c.hasAllPins(ctx, filter.Namespace) {
		usage := c.usageOfAll()
		c.addLeftOut(ctx, &usage)
		err := c.discountShards(ctx, &usage)
		return usage, cmp.Or(err, ctx.Err())
	}
	return c.usageOfSome(ctx, filter)
}

func (c *Statuses) usageOfAll() api.Usage {
	out := api.Usage{Peers: []api.PeerUsage{}, Note: api.SizeNote}
	var everywhere api.Amount // pins allocated to all peers, from the peer that has the most
	for _, member := range c.peers.Members() {
		one := api.PeerUsage{Peer: member, PeerName: c.peers.NameOf(member)}
		view, known := c.peers.View(member)
		switch held := view.Report.Held; {
		case known && view.State == api.PeerDown:
			one.Error = "the peer has been down since " + view.Since.UTC().Format(time.RFC3339)
		case known && view.State == api.PeerNodeDown:
			one.Error = "the peer's IPFS node has been down since " + view.Since.UTC().Format(time.RFC3339)
		case !known || view.Report.Version == "":
			one.Error = "the peer has not reported yet"
		case held == nil:
			one.Error = "the peer or the leader runs an older version that does not report usage"
		default:
			one.Copies, one.RepoBytes = held.All(), &view.Report.RepoBytes
			out.Copies, out.Content = out.Copies.Plus(one.Copies), out.Content.Plus(held.First)
			if held.Everywhere.Pins > everywhere.Pins {
				everywhere = held.Everywhere
			}
		}
		out.Peers = append(out.Peers, one)
	}
	out.Content = out.Content.Plus(everywhere)
	pins := c.state.Stats().Pins
	out.PinsLeftOut = pins - min(pins, out.Content.Pins)
	return out
}

// Limits on querying pins that their first holders do not report. The rest are counted in
// PinsLeftOut.
const (
	leftOutTimeout    = 20 * time.Second
	maxLeftOutPerPeer = 10_000 // per peer; a bulk write may have queued millions
)

// addLeftOut adds the pins that their first holder does not report and that another holder has.
func (c *Statuses) addLeftOut(ctx context.Context, usage *api.Usage) {
	if usage.PinsLeftOut == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leftOutTimeout)
	defer cancel()
	var batch []api.Pin
	add := func() {
		for i, size := range c.sizesOf(ctx, batch) {
			if !layout.Of(batch[i]).StoresBlocks() {
				size.Blocks, size.Bytes = 0, 0 // they are counted with its shards
			}
			if size.Pins > 0 && usage.PinsLeftOut > 0 { // PinsLeftOut comes from older reports, so it can reach 0 early
				usage.Content = usage.Content.Plus(size)
				usage.PinsLeftOut--
			}
		}
		batch = batch[:0]
	}
	for first := range c.state.Stats().Peers {
		reports := slices.ContainsFunc(usage.Peers, func(p api.PeerUsage) bool { return p.Peer == first && p.Error == "" })
		for pin, err := range c.unreported(ctx, first, reports) {
			if err != nil || ctx.Err() != nil {
				break // PinsLeftOut still counts them
			}
			if len(pin.Allocations) == 0 || pin.Allocations[0] != first {
				continue
			}
			if batch = append(batch, pin); len(batch) == sizeBatch {
				add()
			}
		}
	}
	add()
}

// unreported lists the pins of a peer that are missing from the totals: its unfinished pins if its
// usage report was counted, and all of its pins otherwise.
func (c *Statuses) unreported(ctx context.Context, id peer.ID, reports bool) iter.Seq2[api.Pin, error] {
	if !reports {
		return c.state.Select(ctx, api.PinFilter{Peer: id})
	}
	return func(yield func(api.Pin, error) bool) {
		ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
		defer cancel()
		for info, err := range c.StatusesAt(ctx, id, api.StatusQuery{Filter: unfinished, Limit: maxLeftOutPerPeer, SignedOnce: true}) {
			if err != nil {
				yield(api.Pin{}, err)
				return
			}
			if pin, exists := c.pinOf(info.Cid); exists && !yield(pin, nil) {
				return
			}
		}
	}
}

// usageOfSome sums the statuses of the selected pins.
func (c *Statuses) usageOfSome(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	out := api.Usage{Peers: []api.PeerUsage{}, Note: api.SizeNote}
	at := map[string]int{}
	for _, member := range c.peers.Members() {
		at[member.String()] = len(out.Peers)
		out.Peers = append(out.Peers, api.PeerUsage{Peer: member, PeerName: c.peers.NameOf(member)})
	}
	survey, pins := shardSurvey{c: c}, api.StatusQuery{Pins: filter, OmitRemote: true, Holdings: true}
	for info, err := range c.StatusAll(ctx, pins) {
		var pin api.Pin
		if err == nil && c.state.ShardCount() > 0 {
			pin, _, err = pinIn(c.state, filter.Namespace, info.Cid.Cid)
		}
		if err == nil && layout.Of(pin).HasShards() && pin.Mode.MaxDepth() < 0 {
			err = survey.addShardCopies(ctx, pin, &out, at)
		}
		if err != nil {
			return api.Usage{}, err
		}
		var content api.Amount
		for _, short := range copies.In(info).Holders() {
			i, member := at[short.Peer]
			switch {
			case member && short.State() == copies.Unreachable:
				out.Peers[i].Error = short.Error
			case member && short.Finished(): // an unproven copy takes up space too
				one := api.Amount{Pins: 1, Blocks: short.Blocks, Bytes: short.Bytes}
				if content = larger(content, one); !layout.Of(pin).StoresBlocks() {
					one = api.Amount{Pins: 1}
				}
				out.Peers[i].Copies, out.Copies = out.Peers[i].Copies.Plus(one), out.Copies.Plus(one)
			}
		}
		out.Content = out.Content.Plus(content)
		out.PinsLeftOut += 1 - content.Pins
	}
	return out, ctx.Err()
}

// larger picks the larger of two holders' sizes for a pin. One may have counted before it had every block.
func larger(a, b api.Amount) api.Amount {
	if a.Pins == 0 || b.Bytes > a.Bytes {
		return b
	}
	return a
}

// Sizes streams the pins that filter selects, with their sizes. Only the holders know sizes, so
// they are queried in batches.
func (c *Statuses) Sizes(ctx context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	return func(yield func(api.SizedPin, error) bool) {
		c.agreement.CatchUp(ctx)
		batch := make([]api.Pin, 0, sizeBatch)
		emit := func() bool {
			sizes := c.sizesOf(ctx, batch)
			// A missing size may be due to a cancellation.
			if err := cmp.Or(ctx.Err(), c.restrictSizes(filter.Namespace, batch, sizes)); err != nil {
				yield(api.SizedPin{}, err)
				return false
			}
			for i, size := range sizes {
				out := api.SizedPin{Pin: batch[i]}
				if size.Pins > 0 {
					out.Blocks, out.Bytes = &size.Blocks, &size.Bytes
				}
				if !yield(out, nil) {
					return false
				}
			}
			batch = batch[:0]
			return true
		}
		for pin, err := range c.state.Select(ctx, filter) {
			if err = cmp.Or(err, ctx.Err()); err != nil {
				yield(api.SizedPin{}, err)
				return
			}
			if batch = append(batch, pin); len(batch) == sizeBatch && !emit() {
				return
			}
		}
		emit()
	}
}

// sizesOf fetches the size of each pin from its holders. Amount.Pins is 0 if the size is unknown.
func (c *Statuses) sizesOf(ctx context.Context, pins []api.Pin) []api.Amount {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	held := map[peer.ID][]api.Pin{}
	for _, member := range c.peers.Members() {
		for _, pin := range pins {
			if asPlaced(pin).AllocatedTo(member) {
				held[member] = append(held[member], pin)
			}
		}
	}
	var mu sync.Mutex
	reported := make(map[string]api.Amount, len(pins))
	var wg sync.WaitGroup
	for member, pins := range held {
		wg.Go(func() {
			statuses, _ := c.fetchStatuses(ctx, member, pins) // partial results are valid, and other holders may answer
			mu.Lock()
			defer mu.Unlock()
			for _, pin := range pins {
				key := pin.Cid.KeyString()
				if short := c.adjustForLag(member, pin, statuses[key]); short.Status == api.StatusPinned && copies.HasSize(short, pin.Mode) {
					reported[key] = larger(reported[key], api.Amount{Pins: 1, Blocks: short.Blocks, Bytes: short.Bytes})
				}
			}
		})
	}
	wg.Wait()
	out := make([]api.Amount, len(pins))
	for i, pin := range pins {
		out[i] = reported[pin.Cid.KeyString()]
	}
	return out
}
