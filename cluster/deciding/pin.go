package deciding

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxRedecisions limits retries after a conflict with a bulk write, which takes no CID locks. Each
// retry competes with only one or two writers, so the limit is not reached in practice.
const maxRedecisions = 1000

// decidePin is the leader's side of Pin.
func (c *Decider) decidePin(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	defer c.bulkThrottle.beginSingle()()
	isNew := false
	result, err := c.Decide(ctx, req.Cid, func(ctx context.Context) (agreement.Command, error) {
		current, _, err := c.deps.State.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		isNew = current.Revision == 0
		if req.Revision != 0 && current.Revision != req.Revision {
			return nil, api.Errorf(api.CodeConflict, "%s was changed by another request and was left as it is", req.Cid)
		}
		now := c.deps.Wall()
		pin, err := c.plan(ctx, req, current, now, placer{c.place, c.members, c.holderStatuses})
		if err != nil {
			return nil, err
		}
		c.overReplicated.track(pin) // track before the commit, which may succeed without being acknowledged
		return state.PinCommand{Pin: pin, Expect: current.Revision, RequestID: req.RequestID, At: now}, nil
	})
	if err == nil {
		c.overReplicated.track(result.Pin)
	}
	if err == nil && isNew {
		c.Unpins.credit(req.By, 1, c.deps.Wall())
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
		current, _, err := c.deps.State.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		// If the pin is gone, this may be a retry of the request that removed it.
		if req.Revision != 0 && current.Revision != 0 && current.Revision != req.Revision {
			return nil, api.Errorf(api.CodeConflict, "%s was changed by another request and was left as it is", req.Cid)
		}
		return c.unpin(req, current, c.deps.Wall(), &counted)
	})
}

// Decide proposes the command that next returns for a pin, and calls next again after a revision
// conflict. The result is therefore exactly the pin that was decided (INV-ANSWER). Decisions for
// the same CID are serialized.
func (c *Decider) Decide(ctx context.Context, id api.Cid, next func(context.Context) (agreement.Command, error)) (api.PinResult, error) {
	if !c.deps.Log.IsLeader() {
		return api.PinResult{}, agreement.NotLeader()
	}
	result, refusal, err := c.decideLocked(ctx, id, next)
	if refusal != nil {
		return api.PinResult{}, c.deps.Agreement.Certain(ctx, refusal) // outside the CID lock
	}
	return result, err
}

// decideLocked runs Decide's loop under the CID lock. refusal is the error returned by next.
func (c *Decider) decideLocked(ctx context.Context, id api.Cid,
	next func(context.Context) (agreement.Command, error)) (_ api.PinResult, refusal, err error) {
	done, err := c.locks.lock(ctx, id.Cid)
	if err != nil {
		return api.PinResult{}, nil, api.Errorf(api.CodeUnavailable,
			"%s was still queued behind other changes to the same pin; nothing was changed: %w", id, err)
	}
	defer done()
	for range maxRedecisions {
		cmd, refusal := next(ctx)
		if refusal != nil {
			return api.PinResult{}, refusal, nil
		}
		result, err := c.deps.Agreement.Propose(ctx, cmd)
		if errors.Is(err, api.ErrConflict) {
			continue
		}
		if err != nil {
			return api.PinResult{}, nil, err
		}
		pin, err := result.Pin()
		return api.PinResult{Pin: pin, Index: result.Index}, nil, err
	}
	return api.PinResult{}, nil, api.Errorf(api.CodeConflict, "%s conflicted with concurrent changes %d times; try again",
		id, maxRedecisions)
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
		Timestamp: c.creation.created(c.deps.State.Version(), now), Inherited: storedInherited(c.deps.State.Version(), open, &options)}
	switch {
	case pin.IsEverywhere():
	case req.Revision != 0 && slices.Equal(req.Allocations, current.Allocations):
		pin.Allocations = current.Allocations // including lost holders, which may have the last copy (INV-LAST)
	case len(req.Allocations) > 0:
		added := filterMembers(req.Allocations, c.members())
		if len(added) == 0 {
			return api.Pin{}, api.Errorf(api.CodeConflict, "the peers that %s was added to have since been removed; add it again", req.Cid)
		}
		pin.Allocations = c.fillUp(ctx, req, options, c.keepHolders(ctx, current, added, options))
	default:
		decision, err := by.place(ctx, c.newRepinRequest(ctx, by, current, req.Cid, options, have))
		if err != nil {
			return api.Pin{}, err
		}
		pin.Allocations = decision.Allocations
	}
	pin.UserAllocations = nil
	return pin, nil
}

// successors returns the holders that can take an updated version of their pin. It omits lost and
// draining peers, which stay allocated only for the blocks they may still have.
func (c *Decider) successors(holders []peer.ID) []peer.ID {
	return slices.DeleteFunc(filterMembers(holders, c.members()), func(id peer.ID) bool {
		view, known := c.deps.Peers.View(id)
		return c.deps.Peers.Draining(id) || known && view.State.Lost()
	})
}

// creationClock gives each pin a unique creation time, so that listings can be paginated by time.
// It is not carried across leaders; a collision between two leaders within a microsecond is negligible.
type creationClock struct {
	mu   sync.Mutex
	last time.Time
}

const (
	// maxClockLead is how far creation times may run ahead of the clock, as they do in a bulk write. A
	// larger lead means that the clock was set back, and the clock wins.
	maxClockLead = time.Second
	// creationSpacing is the preferred gap between creation times. JavaScript clients have millisecond
	// precision and miss pins if a page ends within a millisecond.
	creationSpacing = 100 * time.Microsecond
)

// next returns now, or a slightly later time if now was already used. It avoids whole seconds,
// which are reserved for times stored without sub-second precision.
func (m *creationClock) next(now time.Time) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	now = now.UTC().Truncate(time.Microsecond)
	if early := m.last.Sub(now); early >= 0 && early < maxClockLead {
		slots := float64(maxClockLead-early) / float64(maxClockLead)
		now = m.last.Add(max(time.Duration(slots*float64(creationSpacing)), time.Microsecond).Truncate(time.Microsecond))
	}
	if now.Nanosecond() == 0 {
		now = now.Add(time.Microsecond)
	}
	m.last = now
	return now
}

// created returns the creation time for a new pin, at the precision that the cluster's command
// version supports.
func (m *creationClock) created(version uint32, now time.Time) time.Time {
	return truncateForVersion(version, m.next(now))
}

// truncateForVersion truncates at to seconds unless the command version supports microseconds.
func truncateForVersion(version uint32, at time.Time) time.Time {
	at = at.UTC().Truncate(time.Microsecond)
	if (state.PinCommand{Pin: api.Pin{Timestamp: at}}).Version() > version {
		return at.Truncate(time.Second)
	}
	return at
}
