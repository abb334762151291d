package sharding

import (
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
	"github.com/holdfast-ipfs/holdfast/state"
)

// warningShards limits the shards that are examined for a warning. The alert covers all.
const warningShards = 4096

// Domains judges how stripes are spread over the failure domains of the peers at one moment.
type Domains struct {
	pinset   *state.Pinset
	peers    *allocator.Peers
	tags     map[peer.ID]map[string]string // of the peers that have reported
	spreadBy []string
}

// NewDomains returns the Domains of candidates. spreadBy applies to the pins without their own.
func NewDomains(pinset *state.Pinset, candidates []allocator.Candidate, spreadBy []string) Domains {
	d := Domains{pinset: pinset, peers: allocator.NewPeers(candidates, spreadBy), tags: map[peer.ID]map[string]string{}, spreadBy: spreadBy}
	for _, c := range candidates {
		if !c.Silent {
			d.tags[c.ID] = c.Tags
		}
	}
	return d
}

// Crowding is a failure domain that has more shards of a stripe than its parity replaces.
type Crowding struct {
	Tag, Value string
	Shards     int
}

// OfStripe returns the domain whose loss the stripe of a coded shard would not survive, although replicas would.
func (d Domains) OfStripe(shard api.Pin) (Crowding, bool) {
	return d.crowding(shard, shard.Stripe.Erasure, append(siblings.Holders(d.pinset, shard), shard.Allocations))
}

// crowding judges the holders of the shards of a stripe. A moving shard counts in the domains of all its holders.
func (d Domains) crowding(pin api.Pin, code api.Erasure, holders [][]peer.ID) (worst Crowding, crowded bool) {
	tag := d.outermostTag(pin, slices.Concat(holders...))
	if tag == "" {
		return worst, false
	}
	shards := map[string]int{}
	for _, ids := range holders {
		for _, value := range d.valuesOf(tag, ids) {
			if shards[value]++; shards[value] > worst.Shards {
				worst = Crowding{Tag: tag, Value: value, Shards: shards[value]}
			}
		}
	}
	return worst, worst.Shards > code.Parity()
}

// outermostTag returns the first spread-by tag in which some holders, or two replicas of pin, would differ, or "".
// A stripe that survives the loss of one of its domains also survives that of the smaller domains within.
func (d Domains) outermostTag(pin api.Pin, holders []peer.ID) string {
	tags := pin.SpreadBy
	if len(tags) == 0 {
		tags = d.spreadBy
	}
	request := requestFor(pin.Cid.Cid, pin.PinOptions)
	request.Min, request.Max, request.Bytes, request.Probe = 1, 2, api.MinShardSize, true
	replicas, _ := d.peers.Place(request) // without any, the holders decide
	holders = append(holders, replicas.Allocations...)
	for _, tag := range tags {
		if len(d.valuesOf(tag, holders)) > 1 {
			return tag
		}
	}
	return ""
}

// valuesOf returns the distinct values of a tag on peers. As for the allocator, those without it share one domain.
func (d Domains) valuesOf(tag string, ids []peer.ID) (values []string) {
	for _, id := range ids {
		if tags, known := d.tags[id]; known && !slices.Contains(values, tags[tag]) {
			values = append(values, tags[tag])
		}
	}
	return values
}

// ofPin is OfStripe for the stripes of a coded pin, including those that are still to be written.
func (d Domains) ofPin(pin api.Pin) (Crowding, bool) {
	target, examined := pin.Sharding.Target(), 0
	for shard, err := range d.pinset.Shards(target.Layout) {
		if examined++; err != nil || examined > warningShards {
			break
		}
		if shard.Stripe == nil || shard.Stripe.Shards[0] != shard.Cid {
			continue
		}
		if worst, crowded := d.OfStripe(shard); crowded {
			return worst, true
		}
	}
	if target.Shards > 0 {
		return Crowding{}, false
	}
	return d.ofNextStripe(pin, target.Erasure)
}

// ofNextStripe is OfStripe for a stripe that is written now.
func (d Domains) ofNextStripe(pin api.Pin, code api.Erasure) (Crowding, bool) {
	next, _ := d.peers.Place(StripeRequest(pin.Cid, pin.PinOptions, code)) // the build reports an error
	return d.crowding(pin, code, slices.Collect(slices.Chunk(next.Allocations, 1)))
}

// SpreadWarning says that a pin would not survive the loss of a failure domain because of its code, or returns "".
// It names no value of a tag, which a tenant need not know.
func SpreadWarning(pinset *state.Pinset, pins Pins, spreadBy []string, pin api.Pin) string {
	target := pin.Sharding.Target()
	if target == nil || target.Erasure == "" || target.State == api.ShardsJoining || pin.Mode.MaxDepth() >= 0 {
		return ""
	}
	candidates, _ := pins.Look(nil)
	worst, crowded := NewDomains(pinset, candidates, spreadBy).ofPin(pin)
	if !crowded {
		return ""
	}
	code := target.Erasure
	return fmt.Sprintf("%s does not survive the loss of one %s: %d shards of a %s stripe share one, and its parity replaces only %d. "+
		"Use replicas or a code with more parity, or spread the peers over %d values of that tag.",
		pin.Cid, worst.Tag, worst.Shards, code, code.Parity(), (code.Width()+code.Parity()-1)/code.Parity())
}
