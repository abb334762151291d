package deciding

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxRedecisions limits retries after a conflict with a bulk write, which takes no CID locks. Each
// retry competes with only one or two writers, so the limit is not reached in practice.
const maxRedecisions = 1000

// reportWait is how long a decision waits for peers' first reports to a new leader.
const reportWait = 5 * time.Second

// nodeStartupGrace is how long a failing IPFS node is assumed to be still starting.
const nodeStartupGrace = 30 * time.Second

// decidePin is the leader's side of Pin.
func (c *Decider) decidePin(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	defer c.bulkThrottle.beginSingle()()
	isNew := false
	result, err := c.Decide(ctx, req.Cid, func(ctx context.Context) (agreement.Command, error) {
		current, _, err := c.state.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		isNew = current.Revision == 0
		if req.Revision != 0 && current.Revision != req.Revision {
			return nil, api.Errorf(api.CodeConflict, "%s was changed by another request and was left as it is", req.Cid)
		}
		now := c.wall()
		pin, err := c.plan(ctx, req, current, now, placer{c.place, c.members, holderStatuses(c)})
		if err != nil {
			return nil, err
		}
		c.overReplicated.track(pin) // now, because the commit may go unacknowledged
		return state.PinCommand{Pin: pin, Expect: current.Revision, RequestID: req.RequestID, At: now}, nil
	})
	if err == nil {
		c.overReplicated.track(result.Pin)
	}
	if err == nil && isNew {
		c.Unpins.credit(req.By, 1, c.wall())
	}
	return result, err
}

// Unpin removes a pin.
func (c *Decider) Unpin(ctx context.Context, req api.UnpinRequest) (api.PinResult, error) {
	defer c.bulkThrottle.beginSingle()()
	counted := false
	defer func() {
		if counted {
			c.Unpins.release(1)
		}
	}()
	return c.Decide(ctx, req.Cid, func(context.Context) (agreement.Command, error) {
		current, _, err := c.state.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		// If the pin is gone, this may be a retry of the request that removed it.
		if req.Revision != 0 && current.Revision != 0 && current.Revision != req.Revision {
			return nil, api.Errorf(api.CodeConflict, "%s was changed by another request and was left as it is", req.Cid)
		}
		return c.unpin(req, current, c.wall(), &counted)
	})
}

// unpin returns the command that removes current. An unpin may be decided several times; counted
// records whether the guard has already counted it.
func (u *Unpins) unpin(req api.UnpinRequest, current api.Pin, now time.Time, counted *bool) (agreement.Command, error) {
	if current.Protect && !req.Force {
		return nil, api.Errorf(api.CodeProtected, "%s is protected; to unpin it anyway use 'cluster-ctl pin rm --force', or force=true in the REST API", req.Cid)
	}
	if current.Revision != 0 && req.Revision == 0 && !*counted {
		if err := u.admit(req.By, req.Confirm, now); err != nil {
			return nil, err
		}
		*counted = true
	}
	return state.UnpinCommand{Cid: req.Cid.Cid, Expect: current.Revision, RequestID: req.RequestID, At: now}, nil
}

// Decide proposes the command that next returns for a pin, and calls next again after a revision
// conflict. The result is therefore exactly the pin that was decided (INV-ANSWER). Decisions for
// the same CID are serialized.
func (c *Decider) Decide(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error) {
	if !c.log.IsLeader() {
		return api.PinResult{}, agreement.NotLeader()
	}
	result, refusal, err := c.decideLocked(ctx, about, next)
	if refusal != nil {
		return api.PinResult{}, c.agreement.Certain(ctx, refusal) // outside the CID lock
	}
	return result, err
}

// decideLocked runs Decide's loop under the CID lock. refusal is the error returned by next.
func (c *Decider) decideLocked(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (_ api.PinResult, refusal, err error) {
	done, err := c.locks.lock(ctx, about.Cid)
	if err != nil {
		return api.PinResult{}, nil, api.Errorf(api.CodeUnavailable, "%s was still queued behind other changes to the same pin; nothing was changed: %w", about, err)
	}
	defer done()
	for range maxRedecisions {
		cmd, refusal := next(ctx)
		if refusal != nil {
			return api.PinResult{}, refusal, nil
		}
		result, err := c.agreement.Propose(ctx, cmd)
		if errors.Is(err, api.ErrConflict) {
			continue
		}
		if err != nil {
			return api.PinResult{}, nil, err
		}
		pin, err := result.Pin()
		return api.PinResult{Pin: pin, Index: result.Index}, nil, err
	}
	return api.PinResult{}, nil, api.Errorf(api.CodeConflict, "%s conflicted with concurrent changes %d times; try again", about, maxRedecisions)
}

// plan builds the pin to store for a request.
func (c *Decider) plan(ctx context.Context, req api.PinRequest, current api.Pin, now time.Time, by placer) (api.Pin, error) {
	if req.Force {
		current.Protect = false
	}
	options, have, from, err := req.Options, current.Allocations, api.Inherited{}, error(nil)
	if req.Revision == 0 { // a request with a revision already carries the inherited options
		options, have, from, err = c.inherit(options, current, now)
	}
	if err == nil && req.Keep && current.Revision != 0 {
		mode := options.Mode
		from = current.Inherited
		options, have = mergeOptions(req.Options, current.PinOptions), current.Allocations
		options.Mode = cmp.Or(mode, options.Mode)
		options = mergeWithMFS(api.Pin{Cid: req.Cid, PinOptions: req.Options}, current, options)
		err = options.Validate() // the merged options may exceed a limit
	}
	if err != nil {
		return api.Pin{}, err
	}
	if req.Revision == 0 {
		options.Metadata = withoutReplacedBy(options.Metadata)
	}
	open := inherited(&req.Options, &options, from)
	if err := c.applyDefaults(&options, current, now); err != nil {
		return api.Pin{}, err
	}
	if req.Revision != 0 {
		open = current.Inherited.Still(current.PinOptions, options)
	}
	if current.Protect && req.Revision == 0 && !options.ExpireAt.Equal(laterExpiry(options.ExpireAt, current.ExpireAt)) {
		return api.Pin{}, earlierExpiryError(current)
	}
	if err := checkModeCovers(current, options.Mode); err != nil && req.Revision == 0 && !req.Force {
		return api.Pin{}, err
	}
	if err := checkMaxSize(ctx, by, current, &options); err != nil && req.Revision == 0 {
		return api.Pin{}, err
	}
	pin := api.Pin{PinOptions: options, Cid: req.Cid, Type: api.TypeData, MaxDepth: options.Mode.MaxDepth(),
		Timestamp: c.creation.created(c.state.Version(), now), Inherited: storedInherited(c.state.Version(), open, &options)}
	switch {
	case pin.IsEverywhere():
	case req.Revision != 0 && slices.Equal(req.Allocations, current.Allocations):
		pin.Allocations = current.Allocations // including lost holders, which may have the last copy (INV-LAST)
	case len(req.Allocations) > 0:
		added := filterMembers(nil, req.Allocations, c.members())
		if len(added) == 0 {
			return api.Pin{}, api.Errorf(api.CodeConflict, "the peers that %s was added to have since been removed; add it again", req.Cid)
		}
		pin.Allocations = fillUp(ctx, c, req, options, c.keepHolders(ctx, current, added, options))
	default:
		decision, err := by.place(ctx, newRepinRequest(ctx, c, by, current, req.Cid, options, have))
		if err != nil {
			return api.Pin{}, err
		}
		pin.Allocations = decision.Allocations
	}
	pin.UserAllocations = nil
	return pin, nil
}

// checkModeCovers rejects a mode that keeps fewer blocks than the current pin.
func checkModeCovers(current api.Pin, mode api.PinMode) error {
	if current.Revision == 0 || mode.Covers(current.Mode) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "%s is pinned in mode %s, and %s keeps fewer blocks; "+
		"unpin it first, or use 'cluster-ctl pin add --force', or force=true in the REST API", current.Cid, current.Mode, mode)
}

// checkMaxSize rejects a max-size below the size of an existing copy. No other peer could ever
// fetch that pin.
func checkMaxSize(ctx context.Context, by placer, current api.Pin, options *api.PinOptions) error {
	lower := options.MaxSize > 0 && (current.MaxSize == 0 || options.MaxSize < current.MaxSize)
	if !lower || current.Revision == 0 || current.Mode != options.Mode {
		return nil
	}
	for _, short := range by.holders(ctx, current).PeerMap {
		if pinnedLargerThan(short, options.MaxSize) {
			return api.Errorf(api.CodeInvalid, "%s is already pinned with size %s, which exceeds max-size %s; unpin it first, or omit max-size", current.Cid, api.Bytes(short.Bytes), options.MaxSize)
		}
	}
	return nil
}

// pinnedLargerThan reports whether a peer has a complete copy larger than size.
func pinnedLargerThan(short api.PinInfoShort, size api.Bytes) bool {
	return short.Status == api.StatusPinned && short.Bytes > uint64(size)
}

// earlierExpiryError rejects an earlier expiry for a protected pin, which would amount to an unpin.
func earlierExpiryError(current api.Pin) error {
	stays := "indefinitely"
	if !current.ExpireAt.IsZero() {
		stays = "until " + current.ExpireAt.Format(time.RFC3339)
	}
	return api.Errorf(api.CodeProtected, "%s is protected and pinned %s; "+
		"to set an earlier expiry anyway use 'cluster-ctl pin add --force', or force=true in the REST API", current.Cid, stays)
}

// inherit resolves a pin-update. It returns the options taken from the source pin, the holders to
// start from, and the source's Inherited flags.
func (c *Decider) inherit(options api.PinOptions, current api.Pin, now time.Time) (api.PinOptions, []peer.ID, api.Inherited, error) {
	if !options.PinUpdate.Defined() {
		return options, current.Allocations, api.Inherited{}, nil
	}
	from, exists, err := c.state.Get(options.PinUpdate.Cid)
	if err != nil {
		return options, nil, api.Inherited{}, err
	}
	if !exists {
		return options, nil, api.Inherited{}, api.Errorf(api.CodeNotFound, "pin-update: %s is not part of the pinset", options.PinUpdate)
	}
	have := current.Allocations
	if len(have) == 0 {
		have = c.successors(from.Allocations) // they already have most of the blocks
	}
	out := options.Updating(from.PinOptions)
	if options.ExpireAt.IsZero() { // the request sets no expiry
		if out.ExpireAt = inheritExpiry(from, now); current.Revision != 0 {
			out.ExpireAt = laterExpiry(out.ExpireAt, current.ExpireAt)
		}
	}
	if options.MaxSize == 0 {
		out.MaxSize = inheritMaxSize(&out, &current)
	}
	return out, have, from.Inherited, nil
}

// successors returns the holders that can take an updated version of their pin. It omits lost and
// draining peers, which stay allocated only for the blocks they may still have.
func (c *Decider) successors(holders []peer.ID) []peer.ID {
	return slices.DeleteFunc(filterMembers(nil, holders, c.members()), func(id peer.ID) bool {
		view, known := c.peers.View(id)
		return c.peers.Draining(id) || known && view.State.Lost()
	})
}

// applyDefaults fills in default options and runs the checks that need cluster state. A protected
// pin stays protected when it is pinned again, so that a routine re-add does not unprotect it.
func (c *Decider) applyDefaults(options *api.PinOptions, current api.Pin, now time.Time) error {
	options.Protect = options.Protect || current.Protect
	if options.Mode == "" {
		options.Mode = api.ModeRecursive
	}
	lo, hi := options.ReplicationFactorMin, options.ReplicationFactorMax
	switch {
	case lo == 0 && hi == 0:
		lo, hi = c.cfg.DefaultMin, c.cfg.DefaultMax
	case lo == 0 && hi == api.Everywhere:
		lo = api.Everywhere
	case lo == 0:
		lo = min(max(c.cfg.DefaultMin, 1), hi)
	case hi == 0 && lo == api.Everywhere:
		hi = api.Everywhere
	case hi == 0:
		hi = max(c.cfg.DefaultMax, lo)
	}
	if err := api.ValidateFactors(lo, hi); err != nil {
		return err
	}
	options.ReplicationFactorMin, options.ReplicationFactorMax = lo, hi
	if defaults := (api.PinOptions{Require: c.cfg.Require, Avoid: c.cfg.Avoid}); defaults.AsksNew() && defaults.Since() <= c.state.Version() {
		*options = defaults.Under(*options)
	}
	if !options.ExpireAt.IsZero() && !options.ExpireAt.After(now) {
		return api.Errorf(api.CodeInvalid, "expire-at %s is in the past", options.ExpireAt.Format(time.RFC3339))
	}
	options.ExpireAt = options.ExpireAt.UTC().Truncate(time.Second)
	for _, id := range options.UserAllocations {
		if _, member, err := c.state.Member(id); err != nil {
			return err
		} else if !member {
			return api.Errorf(api.CodeInvalid, "user-allocations: %s is not a peer of this cluster; 'cluster-ctl peers ls' lists them", id)
		}
	}
	return checkDepthSupport(c.monitor, options)
}

// decidePlacement is the leader's side of Allocate.
func (c *Decider) decidePlacement(ctx context.Context, at peer.ID, options api.PinOptions) (api.Placement, error) {
	if !c.log.IsLeader() {
		return api.Placement{}, agreement.NotLeader()
	}
	if err := c.applyDefaults(&options, api.Pin{}, c.wall()); err != nil {
		return api.Placement{}, c.agreement.Certain(ctx, err)
	}
	if options.ReplicationFactorMin == api.Everywhere {
		placement := api.Placement{Min: 1}
		err := c.withPeers(ctx, func(peers *allocator.Peers) error {
			for _, candidate := range peers.Candidates() {
				if candidate.Usable {
					placement.Peers = append(placement.Peers, candidate.ID)
				}
			}
			if len(placement.Peers) == 0 {
				return api.Errorf(api.CodeNotEnoughPeers, "no peer can accept blocks now; 'cluster-ctl peers ls' shows why")
			}
			return nil
		})
		return placement, err
	}
	// The root CID is not known yet. A random one spreads adds across the peers.
	request := newRequest(c, api.NewCid(randomCid()), options, nil)
	request.Near = at
	decision, err := c.place(ctx, request)
	return api.Placement{Peers: decision.Allocations, Min: options.ReplicationFactorMin}, err
}
