package asking

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// sizeBatch is how many pins the holders are asked about at once.
const sizeBatch = 1024

// Usage tells how much the peers keep. Of all pins they have told it with their last
// reports, so it costs nothing and is some seconds old; of some, the peers are asked
// about each of these, and about pins whose first holder does not report them.
func (c *Statuses) Usage(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	if filter.SelectsAll() {
		usage := c.usageOfAll()
		c.addLeftOut(ctx, &usage)
		return usage, ctx.Err()
	}
	return c.usageOfSome(ctx, filter)
}

func (c *Statuses) usageOfAll() api.Usage {
	out := api.Usage{Peers: []api.PeerUsage{}, Note: api.UsageNote}
	var everywhere api.Amount // as the peer has it that has most
	for _, member := range c.peers.Members() {
		one := api.PeerUsage{Peer: member, PeerName: c.peers.NameOf(member)}
		view, known := c.peers.View(member)
		switch held := view.Report.Held; {
		case known && view.State == api.PeerDown:
			one.Error = "it is down since " + view.Since.UTC().Format(time.RFC3339)
		case known && view.State == api.PeerNodeDown:
			one.Error = "its IPFS node is down since " + view.Since.UTC().Format(time.RFC3339)
		case !known || view.Report.Version == "":
			one.Error = "it has not reported yet"
		case held == nil:
			one.Error = "it, or the peer that leads, is of an older version, which does not tell"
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

// Bounds on asking about pins that their first holders do not report. The rest stays left out.
const (
	leftOutTime       = 20 * time.Second
	leftOutUnfinished = 10_000 // per peer; a bulk write may have queued millions
)

// addLeftOut adds the pins that their first holder does not report and that another holder has.
func (c *Statuses) addLeftOut(ctx context.Context, usage *api.Usage) {
	if usage.PinsLeftOut == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leftOutTime)
	defer cancel()
	var batch []api.Pin
	add := func() {
		for _, size := range c.sizesOf(ctx, batch) {
			if size.Pins > 0 && usage.PinsLeftOut > 0 { // the reports are older than these answers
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

// unreported lists the pins of a peer that are missing from the sums: its unfinished pins if it
// reports, and all of its pins otherwise.
func (c *Statuses) unreported(ctx context.Context, id peer.ID, reports bool) iter.Seq2[api.Pin, error] {
	if !reports {
		return c.state.Select(ctx, api.PinFilter{Peer: id})
	}
	return func(yield func(api.Pin, error) bool) {
		ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
		defer cancel()
		for info, err := range c.StatusesAt(ctx, id, api.StatusQuery{Filter: unfinished, Limit: leftOutUnfinished, SignedOnce: true}) {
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

// usageOfSome costs what the filter selects.
func (c *Statuses) usageOfSome(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	out := api.Usage{Peers: []api.PeerUsage{}, Note: api.UsageNote}
	at := map[string]int{}
	for _, member := range c.peers.Members() {
		at[member.String()] = len(out.Peers)
		out.Peers = append(out.Peers, api.PeerUsage{Peer: member, PeerName: c.peers.NameOf(member)})
	}
	for info, err := range c.StatusAll(ctx, api.StatusQuery{Pins: filter}) {
		if err != nil {
			return api.Usage{}, err
		}
		var content api.Amount
		for name, short := range info.PeerMap {
			i, member := at[name]
			switch {
			case member && short.Status == api.StatusClusterError:
				out.Peers[i].Error = short.Error
			case member && short.Status == api.StatusPinned:
				one := api.Amount{Pins: 1, Blocks: short.Blocks, Bytes: short.Bytes}
				out.Peers[i].Copies, out.Copies = out.Peers[i].Copies.Plus(one), out.Copies.Plus(one)
				content = larger(content, one)
			}
		}
		out.Content = out.Content.Plus(content)
		out.PinsLeftOut += 1 - content.Pins
	}
	return out, ctx.Err()
}

// larger is how much a pin is of which two holders tell: one may have counted before a
// part came.
func larger(a, b api.Amount) api.Amount {
	if a.Pins == 0 || b.Bytes > a.Bytes {
		return b
	}
	return a
}

// Sizes streams what Allocations does, with how large each pin is. Nobody keeps that but those
// who hold the pins, and these are asked about some hundred at a time.
func (c *Statuses) Sizes(ctx context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	return func(yield func(api.SizedPin, error) bool) {
		c.agreement.CatchUp(ctx)
		batch := make([]api.Pin, 0, sizeBatch)
		show := func() bool {
			sizes := c.sizesOf(ctx, batch)
			if err := ctx.Err(); err != nil { // who was not heard may have the sizes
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
			if err == nil {
				err = ctx.Err()
			}
			if err != nil {
				yield(api.SizedPin{}, err)
				return
			}
			if batch = append(batch, pin); len(batch) == sizeBatch && !show() {
				return
			}
		}
		show()
	}
}

// sizesOf asks the holders of some pins how much each is; one with no pins: nobody knows.
func (c *Statuses) sizesOf(ctx context.Context, pins []api.Pin) []api.Amount {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	held := map[peer.ID][]api.Pin{}
	for _, member := range c.peers.Members() {
		for _, pin := range pins {
			if pin.AllocatedTo(member) {
				held[member] = append(held[member], pin)
			}
		}
	}
	var mu sync.Mutex
	told := make(map[string]api.Amount, len(pins))
	var asked sync.WaitGroup
	for member, pins := range held {
		asked.Go(func() {
			statuses, _ := c.askAbout(ctx, member, pins) // others may know; what it told before an error is true
			mu.Lock()
			defer mu.Unlock()
			for _, pin := range pins {
				key := pin.Cid.KeyString()
				if short := c.unlessBehind(member, pin, statuses[key]); short.Status == api.StatusPinned {
					told[key] = larger(told[key], api.Amount{Pins: 1, Blocks: short.Blocks, Bytes: short.Bytes})
				}
			}
		})
	}
	asked.Wait()
	out := make([]api.Amount, len(pins))
	for i, pin := range pins {
		out[i] = told[pin.Cid.KeyString()]
	}
	return out
}
