package deciding

import (
	"context"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

// The allocator adds no peer against require and avoid. These checks cover the holders that a write gets in other ways.

// recentPeers returns a snapshot that may be a moment old.
func (c *Decider) recentPeers() *allocator.Peers {
	if seen := c.cachedSnapshot(); seen != nil {
		return seen.peers
	}
	return c.takeSnapshot().peers
}

// excluded returns the members that the tags of options rule out.
func (c *Decider) excluded(options *api.PinOptions) []peer.ID {
	if !options.HasTags() {
		return nil
	}
	return c.recentPeers().Violating(options.Require, options.Avoid)
}

func without(ids, excluded []peer.ID) []peer.ID {
	return slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { return slices.Contains(excluded, id) })
}

// checkHolders refuses options, which have their defaults, if their tags rule out every peer or one of named.
func (c *Decider) checkHolders(options *api.PinOptions, named []peer.ID) error {
	if options.HasTags() && options.ReplicationFactorMin == api.Everywhere {
		return errTagsOnEveryPeer()
	}
	for _, id := range named {
		switch _, member, err := c.deps.State.Member(id); {
		case err != nil:
			return err
		case !member:
			return api.Errorf(api.CodeInvalid, "user-allocations: %s is not a peer of this cluster; 'cluster-ctl peers ls' lists them", id)
		case slices.Contains(c.excluded(options), id):
			return api.Errorf(api.CodeInvalid, "user-allocations: require or avoid rules out %s; name other peers, or change those tags",
				c.deps.Peers.Called(id))
		}
	}
	return nil
}

func errTagsOnEveryPeer() error {
	return api.Errorf(api.CodeInvalid, "a pin on every peer cannot obey require or avoid, which the settings allocator.require "+
		"and allocator.avoid also set; give a number of replicas, such as replication 2")
}

// obeys reports whether every peer that the tags of pin allow is allowed by those of a claim.
func obeys(pin, claim *api.PinOptions) bool {
	for _, term := range claim.Require {
		tag, _, _ := strings.Cut(term, "=")
		values := slices.DeleteFunc(slices.Clone(pin.Require), func(other string) bool { return !strings.HasPrefix(other, tag+"=") })
		if len(values) == 0 || lacksAny(claim.Require, values) {
			return false
		}
	}
	return !lacksAny(pin.Avoid, claim.Avoid)
}

// placeTagged is placeClaim for a request whose pin has tags. It fails unless enough of the holders comply. Those that
// do not, and may have the content, stay until the leader has moved it.
func (c *Decider) placeTagged(ctx context.Context, w *claimWrite, pin api.Pin, have []peer.ID) ([]peer.ID, error) {
	own := w.claim.Options
	if !obeys(&pin.PinOptions, &own) || pin.IsEverywhere() && !(w.set.Pin.IsEverywhere() && obeys(&w.set.Pin.PinOptions, &pin.PinOptions)) {
		return nil, api.Errorf(api.CodeNotEnoughPeers, "%s cannot be placed with these options, because its tags and replicas "+
			"apply to all who pin it; change require and avoid, or give a replica count", w.req.Cid)
	}
	excluded := c.excluded(&pin.PinOptions)
	have = without(have, without(excluded, w.set.Pin.Allocations)) // the holders of an update's base have yet to fetch it
	holders, err := c.placeClaim(ctx, w.req, w.set, w.claim, pin, have, w.by)
	complying := without(holders, excluded)
	enough := len(complying) >= own.ReplicationFactorMin
	if err != nil || !own.HasTags() || len(complying) == len(holders) && (enough || len(w.req.Failed) > 0) {
		return holders, err
	}
	request := c.newRequest(w.req.Cid, pin.PinOptions, complying)
	request.Min, request.Prefer = own.ReplicationFactorMin, slices.Concat(request.Prefer, w.req.Allocations)
	decision, err := w.by.place(ctx, request)
	return appendMissing(holders, decision.Added), err
}
