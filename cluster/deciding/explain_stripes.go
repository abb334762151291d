package deciding

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

func (c *Decider) shardStatuses(ctx context.Context) func([]api.Pin) []api.GlobalPinInfo {
	return func(shards []api.Pin) []api.GlobalPinInfo {
		return c.ask().Holdings(ctx, shards...)
	}
}

// explainStripe adds the state of its stripe to the explanation of a coded shard.
func (c *Decider) explainStripe(ctx context.Context, e *api.Explanation) error {
	stripes, err := copies.OfStripes([]api.Stripe{*e.Pin.Stripe}, c.deps.State.Get, c.shardStatuses(ctx))
	if err != nil {
		return err
	}
	stripe, outcome := stripes[0], "any %d can rebuild the others"
	if stripe.Survives() < 0 {
		outcome = "%d are needed to rebuild the others"
	}
	e.Summary = fmt.Sprintf("%s with %d of %d shards complete; "+outcome+"; %s", copies.DescribePosition(e.Pin),
		stripe.Count(copies.Summary.HasCopy), len(stripe.Shards), stripe.Erasure.Data(), e.Summary)
	return nil
}

// describeDomains says whether a readable coded pin survives the loss of a failure domain. Each clause begins with "; ".
func (c *Decider) describeDomains(ctx context.Context, e *api.Explanation, shards *api.ShardStatus) (text string, err error) {
	tags := e.Pin.SpreadBy
	if len(tags) == 0 {
		tags = c.cfg.SpreadBy
	}
	levels := domainLevels(tags, e.Peers)
	if len(levels) == 0 || shards.Stripes == 0 || shards.State != api.ShardsStored || shards.Survives < 0 {
		return "", nil
	}
	err = copies.EachStripe(ctx, c.deps.State, shards.Layout, c.shardStatuses(ctx), func(stripe copies.Stripe) {
		for _, level := range levels {
			level.add(stripe)
		}
	})
	for _, level := range levels {
		if len(level.needed) == 0 { // the next levels are parts of these domains
			return text + "; survives the loss of any one " + level.tag, err
		}
		text += "; does not survive the loss of " + strings.Join(slices.Sorted(maps.Keys(level.needed)), " or ")
	}
	return text, err
}

// domainLevel is the failure domains of one spread-by tag.
type domainLevel struct {
	tag    string
	of     map[peer.ID]string // such as "zone=a,rack=1"
	needed map[string]bool    // the domains without which some stripe cannot be read
}

// domainLevels groups peers as the allocator does. It leaves out the tags that no peer has.
func domainLevels(tags []string, peers []api.PeerReason) (levels []domainLevel) {
	var outer map[peer.ID]string
	for _, tag := range tags {
		if !slices.ContainsFunc(peers, func(p api.PeerReason) bool { return p.Tags[tag] != "" }) {
			continue
		}
		level := domainLevel{tag: tag, of: map[peer.ID]string{}, needed: map[string]bool{}}
		for _, p := range peers {
			level.of[p.Peer] = strings.TrimPrefix(outer[p.Peer]+","+tag+"="+cmp.Or(p.Tags[tag], "(none)"), ",")
		}
		levels, outer = append(levels, level), level.of
	}
	return levels
}

// add records the domains that have the only complete copies of more shards than a stripe can lose.
func (l domainLevel) add(stripe copies.Stripe) {
	only, spare := map[string]int{}, stripe.Survives()
	for _, shard := range stripe.Shards {
		var domains []string
		for _, id := range shard.Pin.Allocations {
			if shard.Holder(id).Complete() {
				domains = append(domains, l.of[id])
			}
		}
		if len(slices.Compact(domains)) == 1 {
			if only[domains[0]]++; only[domains[0]] > spare {
				l.needed[domains[0]] = true
			}
		}
	}
}
