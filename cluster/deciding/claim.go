package deciding

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Actions in the audit log.
const (
	actionPin     = "pin"
	actionImport  = "import"
	actionUnpin   = "unpin"
	actionReplace = "replace"
)

// planClaim returns the command that stores the caller's claim (its request to pin the CID), as its
// last Put, and the pin that satisfies all claims on that CID. A bulk line that repeats a claim does not make it
// the newest of its namespace, whether or not the pin changes.
func (c *Decider) planClaim(ctx context.Context, req api.PinRequest, set claims.Set, now time.Time, by placer, bulk bool) (state.ClaimCommand, error) {
	namespace, err := c.admitOptions(req.By, req.Options, req.Revision == 0)
	if err != nil {
		return state.ClaimCommand{}, err
	}
	if err := c.checkDenied(&req); err != nil {
		return state.ClaimCommand{}, err
	}
	hasKey := req.Claim != ""
	if req.Reset.All = req.Reset.All || hasKey && !req.Keep; !hasKey && req.Revision == 0 {
		req.Claim = c.chooseRecord(&req, &set)
	}
	if err := checkClaimCount(set, namespace.Name, req.Claim, req.Replacing); err != nil {
		return state.ClaimCommand{}, err
	}
	old, exists := set.Find(namespace.Name, req.Claim)
	own := api.Pin{Allocations: set.Pin.Allocations}
	if exists {
		own = set.AsPin(old)
	}
	if req.Revision != 0 && req.Revision != own.Revision {
		return state.ClaimCommand{}, changedError(req.Cid)
	}
	options, open, have, err := c.resolveOptions(req, own, now)
	if err = cmp.Or(err, checkRecordName(old, &options), c.admitAmended(&req, &old.Options, &options)); err != nil {
		return state.ClaimCommand{}, err
	}
	claims.CapReplication(&options, namespace.Quota)
	prefer, err := c.takePreferred(&req, &options)
	if err != nil {
		return state.ClaimCommand{}, err
	}
	open = withNamedHolders(open, namespace, prefer)
	version := c.deps.State.Version()
	claim := api.Claim{Namespace: namespace.Name, ID: api.ClaimID{Cid: req.Cid, Key: req.Claim}, Options: options,
		Inherited: storedInherited(version, open, &options), Created: c.creation.created(version, now), Creator: req.By.Principal()}
	if exists && (hasKey || bulk && len(set.Of(namespace.Name)) > 1 && sameButForForm(old.Options, options)) {
		claim.Created, claim.Renewed, claim.Creator = old.Created, old.Renewed, old.Creator
	} else if !hasKey {
		keepDate(&claim, &set)
	}
	if req.Revision == 0 {
		if err := checkClaimSize(ctx, by, set, namespace.Name, own, options); err != nil {
			return state.ClaimCommand{}, err
		}
	}
	form := set.FormOf(namespace.Name)
	trashed, set, err := c.planOverwrite(ctx, removal{set: set, by: req.By, force: req.Force, now: now, holders: by.holders}, claim)
	if err != nil {
		return state.ClaimCommand{}, err
	}
	claim = chargeNew(ctx, by, set, namespace, claim, trashed.superseded, req.Size)
	if !set.ShallowCopies && claim.Limit > 0 && options.Mode == api.ModeRecursive && set.Pin.Mode.MaxDepth() > 0 {
		// Another claim on the CID is depth-limited and has no size limit, so the quota could not stop a
		// fetch of the entire DAG.
		return state.ClaimCommand{}, api.Errorf(api.CodeForbidden, "%s cannot be pinned by CID under a quota; upload the content instead", req.Cid)
	}
	w := claimWrite{req: req, set: set, claim: claim, had: form, trashed: trashed, by: by, now: now}
	return c.planStorage(ctx, &w, prefer, have)
}

// sameButForForm reports whether the stored options of two claims differ at most in their shard size.
func sameButForForm(a, b api.PinOptions) bool {
	a.ShardSize = b.ShardSize
	return a.Same(b)
}

// planStorage returns the command of a write with the form and the holders of its pin. prefer are the holders that
// the request names, and have those to start from.
func (c *Decider) planStorage(ctx context.Context, w *claimWrite, prefer, have []peer.ID) (state.ClaimCommand, error) {
	cmd, err := c.planForm(ctx, w)
	if err == nil && cmd.Sharding == nil {
		cmd.Sharding, err = c.refetch(ctx, w)
	}
	if err != nil {
		return state.ClaimCommand{}, err
	}
	merged := placedAs(&w.set, &cmd)
	if merged.Prefer = prefer; merged.HasTags() && w.req.Revision == 0 {
		cmd.Pin.Allocations, err = c.placeTagged(ctx, w, merged, have)
	} else {
		cmd.Pin.Allocations, err = c.placeClaim(ctx, w.req, w.set, w.claim, merged, have, w.by)
	}
	return cmd, err
}

// claimWrite is a pin request whose claim has passed every check. Its fields are values, because pointers would
// cost each line of a bulk write three allocations.
type claimWrite struct {
	req     api.PinRequest
	set     claims.Set
	claim   api.Claim
	had     api.Form // the form that its namespace has asked for so far, or ""
	trashed overwrite
	by      placer
	now     time.Time
}

// command returns the command that stores the claim, and gives form to all claims of its namespace.
func (w *claimWrite) command(form api.Form) state.ClaimCommand {
	w.claim.Form = form
	cmd := w.trashed.command(w.set, withAdopters(w.set, w.claim, &w.req), w.by.members, w.now)
	cmd.Action, cmd.By, cmd.RequestID = actionPin, w.req.By, w.req.RequestID
	if w.req.Annotate && w.req.Revision != 0 {
		cmd.Action = ""
	}
	return cmd
}

// awaited returns the options whose copies the write waits for: those of all claims of its namespace, and of no other.
func (w *claimWrite) awaited() api.PinOptions {
	options, _ := api.MergeClaims(w.set.With(w.claim).Of(w.claim.Namespace))
	return options
}

// placeClaim chooses the holders of pin, which is derived from claim and the other claims in set.
func (c *Decider) placeClaim(ctx context.Context, req api.PinRequest, set claims.Set, claim api.Claim, pin api.Pin,
	have []peer.ID, by placer) ([]peer.ID, error) {
	if !set.HasBesides(&claim) {
		return c.chooseHolders(ctx, req, set.Pin, pin.PinOptions, have, by)
	}
	others := set.Change(nil, []api.Claim{claim}, by.members, time.Time{}).Pin
	if c.checkDepthSupport(&pin.PinOptions) != nil || c.harms(set.Pin, *others, pin) {
		remedy := "fewer require and avoid tags"
		if pin.IsEverywhere() {
			remedy = "a replica count instead of every peer"
		}
		return nil, api.Errorf(api.CodeNotEnoughPeers, "%s cannot be placed with these options; use %s", req.Cid, remedy)
	}
	if len(req.Allocations) > 0 && !pin.IsEverywhere() {
		holders, err := c.chooseHolders(ctx, req, set.Pin, pin.PinOptions, have, by)
		// An add need not bring all the blocks that the other claims need, so it replaces no holder.
		return appendMissing(holders, pin.Allocations), err
	}
	holders, err := c.chooseHolders(ctx, req, set.Pin, pin.PinOptions, have, by)
	if err == nil {
		return holders, nil
	}
	// Too few peers for another claim's minimum or depth are no reason to refuse this one, and the error must
	// not state that minimum. Repair adds the missing replicas.
	pin.ReplicationFactorMin, pin.Mode = claim.Options.ReplicationFactorMin, claim.Options.Mode
	if holders, err = c.chooseHolders(ctx, req, set.Pin, pin.PinOptions, have, by); err == nil {
		return appendMissing(holders, pin.Allocations), nil
	}
	if _, alone := by.place(ctx, c.newRequest(req.Cid, claim.Options, nil)); alone != nil {
		return nil, alone
	}
	return nil, api.Errorf(api.CodeOf(err), "%s needs at least %d peers, but fewer can hold it. Lower the replication factors",
		req.Cid, claim.Options.ReplicationFactorMin)
}

// harms reports whether changing a pin from current to next would cost the other claims a replica, or
// put one on a peer that they exclude. others is the pin that these claims need.
func (c *Decider) harms(current, others, next api.Pin) bool {
	unchanged := slices.Equal(current.Require, next.Require) && slices.Equal(current.Avoid, next.Avoid)
	if unchanged || next.IsEverywhere() {
		return false
	}
	consider := c.Consider()
	before, err := consider(others)
	if err != nil { // peers are missing: compare at the lowest minimum
		others.ReplicationFactorMin = 1
		before, _ = consider(others)
	}
	next.ReplicationFactorMin = others.ReplicationFactorMin
	after, _ := consider(next)
	suitable := func(d allocator.Decision) int { return len(d.Allocations) - len(d.Misplaced) - len(d.Unmet) }
	return suitable(after) < suitable(before)
}

// appendMissing returns ids followed by those of more that it lacks.
func appendMissing(ids, more []peer.ID) []peer.ID {
	ids = slices.Clip(ids)
	for _, id := range more {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// planReallocation returns the command that changes the holders of a pin and none of its claims. A shard has no
// claims, and gets the options of the request.
func (c *Decider) planReallocation(ctx context.Context, req api.PinRequest, set claims.Set, now time.Time, by placer) (state.PinCommand, error) {
	pin := set.Pin
	isShard := pin.IsShard() && req.By.In() == api.DefaultNamespace
	if pin.Revision != req.Revision || !isShard && !set.Has(req.By.In()) {
		return state.PinCommand{}, changedError(req.Cid)
	}
	if isShard {
		pin.PinOptions, pin.Timestamp = req.Options, c.creation.next(now)
	}
	var err error
	options := pin.PinOptions
	options.Shard = pin.RootOnly()
	if pin.Allocations, err = c.chooseHolders(ctx, req, pin, options, pin.Allocations, by); err != nil {
		return state.PinCommand{}, api.Errorf(api.CodeOf(err), "no other peer can hold %s now", req.Cid)
	}
	return state.PinCommand{Pin: pin, Expect: pin.Revision, RequestID: req.RequestID, By: req.By, At: now}, nil
}

// viewOf returns pin with the options that one namespace gave it, or the zero Pin if that namespace
// has not pinned the CID.
func (c *Decider) viewOf(namespace string, pin api.Pin) (api.Pin, error) {
	if !pin.Claimed && namespace == api.DefaultNamespace || pin.Revision == 0 {
		return pin, nil
	}
	view, exists, err := c.deps.State.View(namespace, pin.Cid.Cid)
	if err != nil || !exists {
		return api.Pin{}, err
	}
	view.Allocations, view.Revision = pin.Allocations, pin.Revision
	return view, nil
}

// sameClaim reports whether two versions of a claim have the same options, size and state. It
// ignores their creator, creation time, form and quota limit.
func sameClaim(a, b api.Claim) bool {
	return a.Options.Same(b.Options) && a.Inherited == b.Inherited && a.Pending == b.Pending && a.Bytes == b.Bytes &&
		a.ReplacedBy == b.ReplacedBy && a.Fallback == b.Fallback
}

// changesNothing reports whether cmd would store the claim that is its subject as it is in set, apart from its
// creation time.
func changesNothing(set *claims.Set, cmd *state.ClaimCommand) bool {
	if set.Pin.Revision == 0 || len(cmd.Put) != 1 || len(cmd.Delete) > 0 || cmd.Sharding != nil {
		return false
	}
	old, exists := set.Find(cmd.Put[0].Namespace, cmd.Put[0].ID.Key)
	return exists && sameClaim(old, cmd.Put[0]) && (cmd.Put[0].Form == "" || cmd.Put[0].Form == old.Form) &&
		slices.Equal(cmd.Pin.Allocations, set.Pin.Allocations)
}
