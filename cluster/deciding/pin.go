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

// maxRedecisions bounds how often one request is decided again because a bulk
// write, which waits for nobody's turn, changed the same pin meanwhile. Each time
// it is one of two or three that wins, so this is never reached.
const maxRedecisions = 1000

// reportWait is how long a decision waits for the first reports of peers that
// a new leader has not heard of yet.
const reportWait = 5 * time.Second

// nodeOpens is for how long an IPFS node that does not work may be one that has
// not opened yet, and is waited for.
const nodeOpens = 30 * time.Second

// decidePin is the leader's part of Pin.
func (c *Decider) decidePin(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	defer c.gaps.single()()
	isNew := false
	result, err := c.Decide(ctx, req.Cid, func(ctx context.Context) (agreement.Command, error) {
		current, _, err := c.state.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		isNew = current.Revision == 0
		if req.Revision != 0 && current.Revision != req.Revision {
			return nil, api.Errorf(api.CodeConflict, "%s was changed meanwhile and is left as it is", req.Cid)
		}
		now := c.wall()
		pin, err := c.plan(ctx, req, current, now, placer{c.place, c.members, holdersOf(c)})
		if err != nil {
			return nil, err
		}
		c.spares.note(pin) // the answer of the log may not come
		return state.PinCommand{Pin: pin, Expect: current.Revision, RequestID: req.RequestID, At: now}, nil
	})
	if err == nil {
		c.spares.note(result.Pin)
	}
	if err == nil && isNew {
		c.Unpins.made(req.By, 1, c.wall())
	}
	return result, err
}

// Unpin removes a pin.
func (c *Decider) Unpin(ctx context.Context, req api.UnpinRequest) (api.PinResult, error) {
	defer c.gaps.single()()
	counted := false
	defer func() {
		if counted {
			c.Unpins.settle(1)
		}
	}()
	return c.Decide(ctx, req.Cid, func(context.Context) (agreement.Command, error) {
		current, _, err := c.state.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		// When it is gone, this may be a repeat of the request that removed it.
		if req.Revision != 0 && current.Revision != 0 && current.Revision != req.Revision {
			return nil, api.Errorf(api.CodeConflict, "%s was changed meanwhile and is left as it is", req.Cid)
		}
		return c.unpin(req, current, c.wall(), &counted)
	})
}

// unpin returns the command that lets go of a pin as it stands. counted says whether
// this unpin is in its user's account already: it may be decided several times.
func (u *Unpins) unpin(req api.UnpinRequest, current api.Pin, now time.Time, counted *bool) (agreement.Command, error) {
	if current.Protect && !req.Force {
		return nil, api.Errorf(api.CodeProtected, "%s is protected; to unpin it all the same use 'cluster-ctl pin rm --force', or force=true in the REST API", req.Cid)
	}
	if current.Revision != 0 && req.Revision == 0 && !*counted {
		if err := u.take(req.By, req.Confirm, now); err != nil {
			return nil, err
		}
		*counted = true
	}
	return state.UnpinCommand{Cid: req.Cid.Cid, Expect: current.Revision, RequestID: req.RequestID, At: now}, nil
}

// Decide proposes what next returns about a pin, and asks it again when the pin
// was changed between the decision and its place in the log. So the answer is
// the very pin that was decided (INV-ANSWER). Decisions about one pin wait for
// one another.
func (c *Decider) Decide(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error) {
	if !c.log.IsLeader() {
		return api.PinResult{}, agreement.NotLeader()
	}
	result, refusal, err := c.decideInTurn(ctx, about, next)
	if refusal != nil {
		return api.PinResult{}, c.agreement.Certain(ctx, refusal) // others need not wait for that
	}
	return result, err
}

// decideInTurn is Decide; refusal is why next wants no change.
func (c *Decider) decideInTurn(ctx context.Context, about api.Cid, next func(context.Context) (agreement.Command, error)) (_ api.PinResult, refusal, err error) {
	done, err := c.turns.take(ctx, about.Cid)
	if err != nil {
		return api.PinResult{}, nil, api.Errorf(api.CodeUnavailable, "%s waited for other changes of the same pin, and nothing was changed: %w", about, err)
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
	return api.PinResult{}, nil, api.Errorf(api.CodeConflict, "others keep changing %s; it was decided %d times in vain, try again", about, maxRedecisions)
}

// plan turns a request into the pin that shall be stored.
func (c *Decider) plan(ctx context.Context, req api.PinRequest, current api.Pin, now time.Time, by placer) (api.Pin, error) {
	if req.Force {
		current.Protect = false
	}
	options, have, from, err := req.Options, current.Allocations, api.Inherited{}, error(nil)
	if req.Revision == 0 { // else it is a pin as it was, with what that took from another
		options, have, from, err = c.inherit(options, current, now)
	}
	if err == nil && req.Keep && current.Revision != 0 {
		mode := options.Mode
		from = current.Inherited
		options, have = keep(req.Options, current.PinOptions), current.Allocations
		options.Mode = cmp.Or(mode, options.Mode)
		options = shared(api.Pin{Cid: req.Cid, PinOptions: req.Options}, current, options)
		err = options.Validate() // what both have together may be too much
	}
	if err != nil {
		return api.Pin{}, err
	}
	if req.Revision == 0 {
		options.Metadata = unmarked(options.Metadata)
	}
	open := inherited(&req.Options, &options, from)
	if err := c.complete(&options, current, now); err != nil {
		return api.Pin{}, err
	}
	if req.Revision != 0 {
		open = current.Inherited.Still(current.PinOptions, options)
	}
	if current.Protect && req.Revision == 0 && !options.ExpireAt.Equal(later(options.ExpireAt, current.ExpireAt)) {
		return api.Pin{}, endsEarlier(current)
	}
	if err := keepsLess(current, options.Mode); err != nil && req.Revision == 0 && !req.Force {
		return api.Pin{}, err
	}
	if err := heldLarger(ctx, by, current, &options); err != nil && req.Revision == 0 {
		return api.Pin{}, err
	}
	pin := api.Pin{PinOptions: options, Cid: req.Cid, Type: api.TypeData, MaxDepth: options.Mode.MaxDepth(),
		Timestamp: c.moments.created(c.state.Version(), now), Inherited: noted(c.state.Version(), open, &options)}
	switch {
	case pin.IsEverywhere():
	case req.Revision != 0 && slices.Equal(req.Allocations, current.Allocations):
		pin.Allocations = current.Allocations // also lost ones: they may have the last copy (INV-LAST)
	case len(req.Allocations) > 0:
		added := onlyOf(nil, req.Allocations, c.members())
		if len(added) == 0 {
			return api.Pin{}, api.Errorf(api.CodeConflict, "the peers that %s was added to have been removed meanwhile; add it again", req.Cid)
		}
		pin.Allocations = fillUp(ctx, c, req, options, c.keepHolders(ctx, current, added, options))
	default:
		decision, err := by.place(ctx, placingAgain(ctx, c, by, current, req.Cid, options, have))
		if err != nil {
			return api.Pin{}, err
		}
		pin.Allocations = decision.Allocations
	}
	pin.UserAllocations = nil
	return pin, nil
}

// keepsLess refuses a mode that would give up blocks which a pin keeps.
func keepsLess(current api.Pin, mode api.PinMode) error {
	if current.Revision == 0 || mode.Covers(current.Mode) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "%s is pinned in mode %s, and %s keeps less of it; unpin it first, or use 'cluster-ctl pin add --force', or force=true in the REST API", current.Cid, current.Mode, mode)
}

// heldLarger refuses a largest size for a pin that a peer holds and that is larger: it would stay
// there, and nobody else could ever get it.
func heldLarger(ctx context.Context, by placer, current api.Pin, options *api.PinOptions) error {
	lower := options.MaxSize > 0 && (current.MaxSize == 0 || options.MaxSize < current.MaxSize)
	if !lower || current.Revision == 0 || current.Mode != options.Mode {
		return nil
	}
	for _, short := range by.holders(ctx, current).PeerMap {
		if holdsMore(short, options.MaxSize) {
			return api.Errorf(api.CodeInvalid, "%s is pinned and has %s, so it cannot be kept with max-size %s; unpin it, or leave that out", current.Cid, api.Bytes(short.Bytes), options.MaxSize)
		}
	}
	return nil
}

// holdsMore says whether a peer has a pin whole that is larger than a size.
func holdsMore(short api.PinInfoShort, size api.Bytes) bool {
	return short.Status == api.StatusPinned && short.Bytes > uint64(size)
}

// endsEarlier refuses a request that would let a protected pin go before its
// time, which is to unpin it.
func endsEarlier(current api.Pin) error {
	stays := "for ever"
	if !current.ExpireAt.IsZero() {
		stays = "until " + current.ExpireAt.Format(time.RFC3339)
	}
	return api.Errorf(api.CodeProtected, "%s is protected and stays %s, so it gets no earlier end; to end it all the same use 'cluster-ctl pin add --force', or force=true in the REST API", current.Cid, stays)
}

// inherit takes the options of an existing pin for a pin-update, with what that one had
// inherited itself, and the replicas to start from.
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
		have = c.successors(from.Allocations) // most of the blocks are there already
	}
	out := options.Updating(from.PinOptions)
	if options.ExpireAt.IsZero() { // nobody has named an end for this pin
		if out.ExpireAt = asLong(from, now); current.Revision != 0 {
			out.ExpireAt = later(out.ExpireAt, current.ExpireAt)
		}
	}
	if options.MaxSize == 0 {
		out.MaxSize = sizeAgain(&out, &current)
	}
	return out, have, from.Inherited, nil
}

// successors are those of a pin's holders that can hold what comes after it. Lost ones
// stay with their pin for what they may have of it, and that is nothing of the next.
func (c *Decider) successors(holders []peer.ID) []peer.ID {
	return slices.DeleteFunc(onlyOf(nil, holders, c.members()), func(id peer.ID) bool {
		view, known := c.peers.View(id)
		return c.peers.Draining(id) || known && view.State.Lost()
	})
}

// complete fills in the defaults and what the present pin is not to lose, and
// checks what needs the cluster to check. A pin stays protected when it is pinned
// again: the nightly add of the same files means nobody harm.
func (c *Decider) complete(options *api.PinOptions, current api.Pin, now time.Time) error {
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
	if wished := (api.PinOptions{Require: c.cfg.Require, Avoid: c.cfg.Avoid}); wished.AsksNew() && wished.Since() <= c.state.Version() {
		*options = wished.Under(*options)
	}
	if !options.ExpireAt.IsZero() && !options.ExpireAt.After(now) {
		return api.Errorf(api.CodeInvalid, "expire-at %s is in the past", options.ExpireAt.Format(time.RFC3339))
	}
	options.ExpireAt = options.ExpireAt.UTC().Truncate(time.Second)
	for _, id := range options.UserAllocations {
		if _, member, err := c.state.Member(id); err != nil {
			return err
		} else if !member {
			return api.Errorf(api.CodeInvalid, "user-allocations: %s is not a peer of this cluster; 'cluster-ctl peers ls' shows them", id)
		}
	}
	return everyPeerKeeps(c.monitor, options)
}

// decidePlacement is the leader's part of Allocate.
func (c *Decider) decidePlacement(ctx context.Context, at peer.ID, options api.PinOptions) (api.Placement, error) {
	if !c.log.IsLeader() {
		return api.Placement{}, agreement.NotLeader()
	}
	if err := c.complete(&options, api.Pin{}, c.wall()); err != nil {
		return api.Placement{}, c.agreement.Certain(ctx, err)
	}
	if options.ReplicationFactorMin == api.Everywhere {
		placement := api.Placement{Min: 1}
		err := c.settle(ctx, func(peers *allocator.Peers) error {
			for _, candidate := range peers.Candidates() {
				if candidate.Usable {
					placement.Peers = append(placement.Peers, candidate.ID)
				}
			}
			if len(placement.Peers) == 0 {
				return api.Errorf(api.CodeNotEnoughPeers, "no peer can take blocks now; 'cluster-ctl peers ls' shows why")
			}
			return nil
		})
		return placement, err
	}
	// The root is not known yet, so a random one spreads the adds.
	request := placing(c, api.NewCid(randomCid()), options, nil)
	request.Near = at
	decision, err := c.place(ctx, request)
	return api.Placement{Peers: decision.Allocations, Min: options.ReplicationFactorMin}, err
}
