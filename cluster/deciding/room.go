package deciding

import (
	"context"
	"log/slog"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/allowance"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// maxRoomAttempts limits how often room is made for one write. Concurrent writes may take it first.
const maxRoomAttempts = 8

// pinWithRoom is decidePin, but the claims that only the cluster holds on to yield if the quota refuses the pin.
func (c *Decider) pinWithRoom(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	result, err := c.decidePin(ctx, req)
	if api.CodeOf(err) == api.CodeOverQuota {
		result, err = c.pinAgain(ctx, req, err)
	}
	if err == nil && result.Claim != nil && held.IsEarlierTarget(*result.Claim) {
		c.logNoRoom(ctx, c.allowance().Apply(ctx, req.By.In()))
	}
	return result, err
}

// pinAgain repeats a refused pin while room can be made. The refused writes of a namespace take turns, or else they
// would all compete for the room that one has made.
func (c *Decider) pinAgain(ctx context.Context, req api.PinRequest, refusal error) (result api.PinResult, _ error) {
	seen, _ := c.deps.State.Namespace(req.By.In())
	done, err := c.refused.lock(ctx, namespaceKey(req.By.In()))
	if err != nil {
		return result, refusal
	}
	defer done()
	for range maxRoomAttempts {
		if changed, err := c.makeRoom(ctx, seen, 1); err != nil {
			return api.PinResult{}, err
		} else if !changed {
			break
		}
		if result, refusal = c.decidePin(ctx, req); api.CodeOf(refusal) != api.CodeOverQuota {
			return result, refusal
		}
		seen, _ = c.deps.State.Namespace(seen.Name)
	}
	return c.pinBeyondCounters(ctx, req, refusal)
}

// namespaceKey returns the key of a namespace in a cidLocks.
func namespaceKey(name string) cid.Cid {
	inline, _ := multihash.Encode([]byte(name), multihash.IDENTITY) // Encode never fails
	return cid.NewCidV1(cid.Raw, inline)
}

// bulkWithRoom is pinWithRoom for decideBulk.
func (c *Decider) bulkWithRoom(ctx context.Context, lines []api.BulkLine) ([]api.BulkResult, error) {
	results, err := c.decideBulk(ctx, lines)
	if err != nil || len(lines) == 0 || lines[0].By == nil {
		return results, err
	}
	var refused []api.BulkLine
	var positions []int
	for i := range results {
		if results[i].Err != nil && results[i].Err.Code == api.CodeOverQuota {
			refused, positions = append(refused, lines[i]), append(positions, i)
		}
	}
	if len(refused) == 0 {
		return results, nil
	}
	seen, _ := c.deps.State.Namespace(lines[0].By.In())
	waiting, err := held.WaitingVersions(c.deps.State, seen) // only a single pin can be committed beside these
	c.logNoRoom(ctx, err)
	if changed, err := c.makeRoom(ctx, seen, uint64(len(refused))+waiting); err != nil {
		for _, i := range positions {
			results[i].Err = api.AsError(err)
		}
		return results, nil
	} else if !changed {
		return results, nil
	}
	refused[0].By = lines[0].By
	again, err := c.decideBulk(ctx, refused)
	if err != nil {
		return nil, agreement.Unknown(err) // the other lines were applied
	}
	for k, i := range positions {
		results[i] = again[k]
	}
	return results, nil
}

func (c *Decider) allowance() allowance.Allowance {
	return allowance.Allowance{State: c.deps.State, Pins: c, Claims: c, Members: c.members, Wall: c.deps.Wall}
}

// makeRoom frees what it can for more claims of a namespace, as it was seen after a refusal. It reports whether the
// usage has changed since, so that the write is worth repeating. It fails if the leader could not commit, because the
// refusal would then be wrong, and clients do not repeat it.
func (c *Decider) makeRoom(ctx context.Context, seen api.Namespace, more uint64) (changed bool, _ error) {
	applied := c.allowance().Apply(ctx, seen.Name)
	waited, _ := c.deps.State.Namespace(seen.Name)
	for _, err := range []error{applied, c.evict(ctx, seen.Name, more)} {
		if code := api.CodeOf(err); code == api.CodeNoLeader || code == api.CodeUnavailable || code == api.CodeUnknownOutcome {
			return false, api.Errorf(api.CodeNoLeader, "the leader could not free the quota that superseded pins use, so nothing was pinned; try again: %v", err)
		}
		c.logNoRoom(ctx, err)
	}
	now, _ := c.deps.State.Namespace(seen.Name)
	return now.Usage != waited.Usage || now.Usage != seen.Usage, nil
}

// logNoRoom logs a failure that the caller's write does not depend on. A later write or the housekeeping tries again.
func (c *Decider) logNoRoom(ctx context.Context, err error) {
	if err != nil {
		c.deps.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot free the quota that superseded pins use", "err", err)
	}
}

// evict removes superseded claims until max-pins and max-pending have room for more: requests that never got their
// content, and then the earlier targets of names that expire first. It removes no target if that could not suffice.
func (c *Decider) evict(ctx context.Context, name string, more uint64) error {
	namespace, _ := c.deps.State.Namespace(name)
	spare, err := c.uncountedFor(ctx, api.PinRequest{By: api.Caller{Namespace: name}})
	if err != nil {
		return err
	}
	lacks := func() (pins, pending bool) {
		n, _ := c.deps.State.Namespace(name)
		return n.Quota.MaxPins > 0 && n.Usage.Pins+n.Trash.Pins+more > n.Quota.MaxPins+spare.pins, n.Quota.MaxPending > 0 && n.Usage.Pending+more > n.Quota.MaxPending
	}
	left, limited := namespace.BytesLeft()
	if pins, pending := lacks(); !pins && !pending || limited && left == 0 {
		return nil
	}
	replaced, err := claims.Replaced(c.deps.State)
	if err != nil {
		return err
	}
	targets, err := held.EarlierTargets(ctx, c.deps.State, name)
	if err != nil {
		return err
	}
	waiting, err := held.WaitingVersions(c.deps.State, namespace)
	if err != nil {
		return err
	}
	slices.Reverse(targets)
	candidates := slices.DeleteFunc(replaced[name], func(claim api.Claim) bool { return !isSupersededRequest(claim) })
	if limit := namespace.Quota.MaxPins; limit == 0 || namespace.Usage.Pins <= limit+waiting+uint64(len(candidates)+len(targets)) {
		candidates = append(candidates, targets...)
	}
	for _, claim := range candidates {
		switch pins, pending := lacks(); {
		case !pins && !(pending && claim.Pending):
		case claim.ReplacedBy.Defined():
			err = c.dropUnfetched(ctx, claim, true)
		default:
			_, err = c.RemoveClaim(ctx, claim, claims.ActionEvicted)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isSupersededRequest reports whether a claim is not known to be complete, and goes whatever becomes of its successor.
func isSupersededRequest(claim api.Claim) bool {
	return claim.Pending && claim.ReplacedBy.Defined() && !claim.Fallback
}

// dropUnfetched removes a superseded request if the cluster is known never to have had its content, so that no copy
// is lost (INV-REPLACE). One that may yet be fetched, or has some blocks that its successor may share, goes only if
// its place is needed.
func (c *Decider) dropUnfetched(ctx context.Context, claim api.Claim, needed bool) error {
	pin, exists, err := c.deps.State.Get(claim.ID.Cid.Cid)
	if err != nil || !exists {
		return err
	}
	reports := copies.Of(pin, c.holderStatuses(ctx, pin))
	hopeless := reports.Bytes == 0 && reports.Failed == reports.Total()
	if _, stored := c.measured(claim, func() copies.Summary { return reports }); stored || !hopeless && !needed {
		return nil
	}
	if err := c.releasePredecessors(ctx, claim); err != nil {
		return err
	}
	_, err = c.RemoveClaim(ctx, claim, claims.ActionReplaced)
	return err
}
