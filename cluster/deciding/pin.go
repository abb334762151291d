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
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxRedecisions limits retries after a conflict with a bulk write, which takes no CID locks. Each
// retry competes with only one or two writers, so the limit is not reached in practice.
const maxRedecisions = 1000

// decidePin chooses the holders of a pin and commits it. It runs on the leader.
func (c *Decider) decidePin(ctx context.Context, req api.PinRequest) (_ api.PinResult, err error) {
	if reachesNoHolder(&req) {
		return c.decideUnreached(ctx, req)
	}
	ctx, decision := span.Start(ctx, "decide pin")
	defer func() { decision.End(err) }()
	decision.SetCid(req.Cid)
	defer c.bulkThrottle.beginSingle()()
	var planned pinPlan
	var lookup agreement.Command
	result, err := c.Decide(ctx, req.Cid, func(ctx context.Context) (agreement.Command, error) {
		current, _, err := c.deps.State.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if planned, err = c.planPin(ctx, req, current, c.deps.Wall(), placer{c.place, c.members, c.holderStatuses, c.unreadable}); err == nil {
			c.overReplicated.trackCommand(planned.cmd)
			if req.Revision == 0 && len(req.Allocations) == 0 { // neither a change of a stored pin nor an add, whose blocks are on the holders
				c.noteReceiver(req.Cid, req.By)
			}
		} else {
			lookup = c.retryLookup(req, current, c.deps.Wall())
		}
		return planned.cmd, err
	})
	if lookup != nil {
		result, err = c.firstResult(ctx, lookup, err)
	}
	if err != nil {
		return api.PinResult{}, err
	}
	decision.Committed(result.Pin, result.Index)
	c.overReplicated.track(result.Pin)
	if planned.isNew {
		c.Unpins.credit(req.By, 1, c.deps.Wall())
	}
	if req.Reallocate {
		result.Pin, err = c.viewOf(req.By.In(), result.Pin)
	} else {
		result.Warning = c.withSpreadWarning(c.withHoldersWarning(result.Warning, req.Options.UserAllocations, result.Pin), result.Pin)
	}
	return result, err
}

// noteReceiver must precede the commit, because holders ask as soon as they see the pin.
func (c *Decider) noteReceiver(id api.Cid, by api.Caller) {
	if c.deps.Received != nil && by.Via != "" {
		c.deps.Received(id, by.Via)
	}
}

// pinPlan is the decision on a pin request.
type pinPlan struct {
	cmd   agreement.Command
	isNew bool // the CID is new to the caller's namespace
}

func (c *Decider) planPin(ctx context.Context, req api.PinRequest, current api.Pin, now time.Time, by placer) (pinPlan, error) {
	set, err := claims.Load(c.deps.State, req.Cid, current)
	if err != nil {
		return pinPlan{}, err
	}
	if req.Reallocate {
		cmd, err := c.planReallocation(ctx, req, set, now, by)
		return pinPlan{cmd: cmd}, err
	}
	cmd, err := c.planClaim(ctx, req, set, now, by, false)
	if err != nil {
		return pinPlan{}, err
	}
	return pinPlan{cmd: c.encode(&set, &cmd), isNew: !set.Has(req.By.In())}, nil
}

func changedError(id api.Cid) error {
	return api.Errorf(api.CodeConflict, "%s was changed by another request and was left as it is", id)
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
	if err == nil && c.deps.Expedite != nil {
		c.deps.Expedite(result.Index, result.Pin.Allocations)
	}
	return result, err
}

// decideLocked locks the CID, then proposes the command that next returns until there is no
// revision conflict. refusal is the error returned by next.
func (c *Decider) decideLocked(ctx context.Context, id api.Cid,
	next func(context.Context) (agreement.Command, error)) (_ api.PinResult, refusal, err error) {
	done, err := c.locks.lock(ctx, c.lockKey(id))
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
		if move, ok := cmd.(state.PinCommand); !ok || move.Sharding != nil { // repair may have looked at the pin before the commit
			c.overReplicated.trackCommand(cmd)
		}
		out, err := pinResult(result)
		return out, nil, err
	}
	return api.PinResult{}, nil, api.Errorf(api.CodeConflict, "%s conflicted with concurrent changes %d times; try again",
		id, maxRedecisions)
}

func pinResult(result *state.Result) (out api.PinResult, err error) {
	out.Index = result.Index
	if out.Pin, err = result.View(); err == nil {
		out.Claim, err = result.Claim()
	}
	return out, err
}

// resolveOptions returns the options to store for a request, which of them are defaults, and the
// holders to start from. current is the caller's own pin or claim.
func (c *Decider) resolveOptions(req api.PinRequest, current api.Pin, now time.Time) (options api.PinOptions, open api.Inherited,
	have []peer.ID, err error) {
	file := takeFilename(&req, &current)
	req.Options = withCodedFactors(req.Options)
	options, have = req.Options, current.Allocations
	var from api.Inherited
	if req.Revision == 0 { // a request with a revision already carries the inherited options
		options, have, from, err = c.inherit(req.By.In(), options, current, now)
	}
	switch {
	case err != nil || current.Revision == 0:
	case req.Keep:
		req.Options.Mode = options.Mode
		options, err = amendOptions(&req, req.Options, &current)
		have, from = current.Allocations, current.Inherited
	case req.Revision == 0 && !req.Reset.All:
		named := withoutInherited(options, from, &req.Options)
		options, err = amendOptions(&req, named, &current)
		req.Options, from = named, current.Inherited
	}
	if req.Force && reduction.Permitted(req.By, req.Force, current.Protect) {
		current.Protect = false
	}
	if err = cmp.Or(err, checkMFSScope(req.By, current), checkMFSScope(req.By, api.Pin{Cid: req.Cid, PinOptions: options})); err != nil {
		return options, open, nil, err
	}
	if req.Revision == 0 {
		options.Metadata = withoutReplacedBy(options.Metadata)
		filename.Set(&options, file)
	}
	open = inherited(&req.Options, &options, from)
	switch err = c.applyDefaults(&options, current, now); {
	case err != nil:
	case req.Revision != 0:
		open = current.Inherited.Still(current.PinOptions, options)
	default:
		err = c.admitOverwrite(req.By, req.Force, current, &options, &open)
	}
	options.Shard, options.Erasure = false, ""
	return options, open, have, err
}

// chooseHolders returns the allocations of a pin that changes from current to options.
func (c *Decider) chooseHolders(ctx context.Context, req api.PinRequest, current api.Pin, options api.PinOptions,
	have []peer.ID, by placer) ([]peer.ID, error) {
	switch {
	case options.ReplicationFactorMin == api.Everywhere:
		return nil, nil
	case req.Revision != 0 && slices.Equal(req.Allocations, current.Allocations):
		return current.Allocations, nil // including lost holders, which may have the last copy (INV-LAST)
	case len(req.Allocations) > 0:
		added := filterMembers(req.Allocations, c.members())
		if len(added) == 0 {
			return nil, api.Errorf(api.CodeConflict, "the peers that %s was added to have since been removed; add it again", req.Cid)
		}
		if req.Reallocate { // the writer cannot confirm a copy on these holders, even if the leader can
			current.Allocations = slices.DeleteFunc(slices.Clone(current.Allocations), func(id peer.ID) bool { return slices.Contains(req.Failed, id) })
		}
		return c.fillUp(ctx, req, options, c.keepHolders(ctx, current, added, options)), nil
	}
	request := c.newRepinRequest(ctx, by, current, req.Cid, options, have)
	request.Affinity = req.Affinity
	request.Copied = request.Copied || req.Shards != nil && options.Shard // a shard has the root, so a dead holder of it is replaced
	decision, err := by.place(ctx, request)
	if err == nil && req.Keep && current.Revision == 0 && len(have)+len(options.Prefer) == 0 {
		return c.withinReach(req, options, decision.Allocations), nil
	}
	return decision.Allocations, err
}

// withinReach returns other holders for a new pin if the peer that took the request reports a cut
// link to each of the chosen ones. That peer may have the only copy, and may be waiting for theirs.
func (c *Decider) withinReach(req api.PinRequest, options api.PinOptions, chosen []peer.ID) []peer.ID {
	via, _ := c.deps.Peers.View(req.By.Via)
	cut := map[peer.ID]bool{}
	for _, condition := range via.Report.Conditions {
		if condition.Name == api.AlertLink {
			id, err := peer.Decode(condition.Subject)
			cut[id] = err == nil
		}
	}
	if slices.ContainsFunc(chosen, func(id peer.ID) bool { return !cut[id] }) {
		return chosen
	}
	decision, err := c.placeOn(c.Peers(cut), c.newRequest(req.Cid, options, nil))
	if err != nil || len(decision.Allocations) < len(chosen) {
		return chosen
	}
	return decision.Allocations
}

// successors returns the holders that can take an updated version of their pin. It omits lost, stopped
// and draining peers, which stay allocated only for the blocks they may still have.
func (c *Decider) successors(holders []peer.ID) []peer.ID {
	return c.withoutSick(slices.DeleteFunc(filterMembers(holders, c.members()), func(id peer.ID) bool {
		view, known := c.deps.Peers.View(id)
		return c.deps.Peers.Draining(id) || known && (view.State.Lost() || view.Report.Stopping)
	}))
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
