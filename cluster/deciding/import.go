package deciding

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// planImport returns the command that stores a line of a pinset export, or agreement.ErrNothingToDo.
func (c *Decider) planImport(ctx context.Context, line *api.BulkLine, caller api.Caller, set claims.Set, now time.Time,
	by placer) (agreement.Command, error) {
	if err := checkImportedForm(line, caller, set.Pin); err != nil {
		return nil, err
	}
	if line.Import.ShardOf != "" {
		return c.planShardImport(ctx, line, set.Pin, now, by)
	}
	cmd, err := c.planImportedClaim(ctx, line, caller, set, now, by)
	if errors.Is(err, agreement.ErrNothingToDo) && set.Pin.Sharding != nil {
		form := state.PinCommand{Pin: set.Pin, Expect: set.Pin.Revision, RequestID: line.RequestID, At: now}
		if form.Sharding, err = c.importedForm(ctx, line, set.Pin, &form.Pin); form.Sharding == nil {
			return nil, cmp.Or(err, agreement.ErrNothingToDo)
		}
		if put := set.Unrecorded(); len(put) > 0 && promise.FormOf(form.Pin.Sharding) != promise.FormOf(set.Pin.Sharding) {
			// The restore lacked peers for the form that these claims still ask for.
			return state.ClaimCommand{Cid: set.Cid.Cid, Pin: &form.Pin, Expect: form.Expect, Put: put, RequestID: line.RequestID,
				At: now, NoQuota: true, Sharding: form.Sharding}, nil
		}
		return form, nil
	}
	if err != nil {
		return nil, err
	}
	if changesNothing(&set, &cmd) {
		if old, _ := set.Find(cmd.Put[0].Namespace, cmd.Put[0].ID.Key); old.Created.Equal(cmd.Put[0].Created) {
			return nil, agreement.ErrNothingToDo
		}
	}
	if line.Import.Claim != nil { // a plain pin has no creator
		return cmd, nil
	}
	return c.encode(&set, &cmd), nil
}

// importedPin returns the pin, without holders, for a line of an export. current is the pin or claim that it replaces.
func (c *Decider) importedPin(line *api.BulkLine, current api.Pin, now time.Time) (api.Pin, error) {
	keep := line.Import.KeepExisting && current.Cid.Defined()
	if keep && current.Mode.Covers(line.Options.Mode) {
		return api.Pin{}, agreement.ErrNothingToDo
	}
	options := line.Options
	if keep {
		options = deepened(current.PinOptions, options)
	}
	c.dropUnstored(&options)
	options.Metadata = withoutReplacedBy(options.Metadata)
	if current.Protect {
		options.ExpireAt = laterExpiry(options.ExpireAt, current.ExpireAt)
	}
	if err := c.applyDefaults(&options, current, now); err != nil {
		return api.Pin{}, err
	}
	open := unionInherited(inherited(&line.Options, &line.Options, api.Inherited{}), current.Inherited.Still(current.PinOptions, options))
	if err := c.admitOverwrite(api.Caller{}, false, current, &options, &open); err != nil { // only administrators import
		return api.Pin{}, err
	}
	options.MaxSize = inheritMaxSize(&options, &current)
	pin := api.Pin{PinOptions: options, Cid: line.Cid, Type: api.TypeData, MaxDepth: options.Mode.MaxDepth(),
		Timestamp: truncateForVersion(c.deps.State.Version(), line.Import.Timestamp),
		Inherited: storedInherited(c.deps.State.Version(), open, &options)}
	if pin.Timestamp.IsZero() {
		pin.Timestamp = c.creation.created(c.deps.State.Version(), now)
	}
	return pin, nil
}

// deepened returns the options of a pin that a restore gives its saved depth. It loses nothing (INV-RESTORE), and gets
// the saved options that it lacks or that keep more.
func deepened(current, saved api.PinOptions) api.PinOptions {
	options := mergeOptions(current, saved)
	options.Mode = saved.Mode
	if reduction.KeepCopies(&options, &saved); options.Validate() != nil { // the metadata of both may exceed a limit
		options.Metadata = current.Metadata
	}
	return options
}

// planImportedClaim returns the command that stores a line of a pinset export as a claim: the one that the line
// carries, or else the primary one of the caller's namespace, within its quota.
func (c *Decider) planImportedClaim(ctx context.Context, line *api.BulkLine, caller api.Caller, set claims.Set, now time.Time,
	by placer) (state.ClaimCommand, error) {
	saved, claim := line.Import.Claim, api.Claim{Creator: caller.Principal()}
	if saved != nil {
		if err := checkSavedClaim(line, caller); err != nil {
			return state.ClaimCommand{}, err
		}
		if saved.Trashed != nil {
			return c.planTrashImport(ctx, line, caller, set, now, by)
		}
		claim, caller.Namespace = *saved, saved.Namespace
		claim.Fallback = claim.Fallback || c.lacksSuccessor(claim)
		if claim.Fallback && c.deps.State.Version() < api.FallbackSince { // both versions stay
			claim = claims.WithSuccessor(claim, api.ClaimID{})
		}
		c.lastRestore.Store(time.Now().UnixNano())
	}
	namespace, err := c.admitOptions(caller, line.Options, saved == nil)
	if err != nil {
		return state.ClaimCommand{}, err
	}
	var own api.Pin
	old, exists := set.Find(namespace.Name, claim.ID.Key)
	if exists {
		own = set.AsPin(old)
	}
	pin, err := c.importedPin(line, own, now)
	if err != nil {
		return state.ClaimCommand{}, err
	}
	claim.Namespace, claim.ID.Cid, claim.Options = namespace.Name, line.Cid, pin.PinOptions
	claim.Form = importedClaimForm(line, &set, namespace.Name)
	claim.Inherited = storedInherited(c.deps.State.Version(), unionInherited(claim.Inherited, pin.Inherited), &claim.Options)
	if claim.Created = truncateForVersion(api.NamespacesSince, claim.Created); claim.Created.IsZero() {
		claim.Created = pin.Timestamp
		if exists && line.Import.Timestamp.IsZero() {
			claim.Created = old.Created
		}
	}
	if saved == nil {
		claims.CapReplication(&claim.Options, namespace.Quota)
	}
	trashed, set, err := c.planOverwrite(ctx, removal{set: set, by: caller, now: now, holders: by.holders}, claim)
	switch entry := trashed.superseded; {
	case err != nil:
		return state.ClaimCommand{}, err
	case saved == nil, hasSize(entry):
		claim = chargeNew(ctx, by, set, namespace, claim, entry, 0)
	case namespace.Name == api.DefaultNamespace:
		claim = claims.Completed(claim, 0)
		claim.Pending = saved.Pending && (!exists || old.Pending) && set.RecordsForms && namespace.Erasure != "" // see needsSize
	case exists && !old.Pending && old.Options.Mode == pin.Mode:
		claim = claims.Completed(claim, old.Bytes)
	}
	cmd := trashed.command(set, []api.Claim{claim}, by.members, now)
	cmd.Action, cmd.By, cmd.RequestID, cmd.NoQuota = actionImport, caller, line.RequestID, cmd.NoQuota || saved != nil
	return c.placeImported(ctx, cmd, line, set, claim.Form, by)
}

// lacksSuccessor reports whether a saved claim is replaced by one that the pinset does not have. The leader would take
// that for an unpin and remove this version too, although the import may only have stopped.
func (c *Decider) lacksSuccessor(claim api.Claim) bool {
	if !claim.ReplacedBy.Defined() {
		return false
	}
	_, exists, err := claims.SuccessorOf(c.deps.State, claim)
	return err != nil || !exists
}

// checkSavedClaim checks that caller may import the claim that line carries.
func checkSavedClaim(line *api.BulkLine, caller api.Caller) error {
	if !caller.May(api.ScopeAdmin) {
		return api.Errorf(api.CodeForbidden, "only administrators can import the namespaces' pin records (claims) from a backup")
	}
	return checkClaimKey(line.Cid, line.Import.Claim.ID.Key)
}

// planTrashImport returns the command that stores an exported entry of a trash. It does nothing if the pin is
// back, or was unpinned again later with at least that depth.
func (c *Decider) planTrashImport(ctx context.Context, line *api.BulkLine, caller api.Caller, set claims.Set, now time.Time,
	by placer) (state.ClaimCommand, error) {
	entry := c.meteredEntry(*line.Import.Claim)
	caller.Namespace = trash.Owner(entry.Namespace)
	if _, err := c.namespaceOf(caller); err != nil {
		return state.ClaimCommand{}, err
	}
	if !line.Options.ExpireAt.After(now) { // it has expired during the import
		return state.ClaimCommand{}, agreement.ErrNothingToDo
	}
	entry.ID.Cid, entry.Options, entry.Created = line.Cid, line.Options, truncateForVersion(api.TrashSince, entry.Created)
	c.dropUnstored(&entry.Options)
	entry.Form = importedClaimForm(line, &set, caller.Namespace)
	if err := c.applyDefaults(&entry.Options, api.Pin{PinOptions: entry.Options}, now); err != nil {
		return state.ClaimCommand{}, err
	}
	live, pinned := set.Find(caller.Namespace, entry.ID.Key)
	old, exists := set.Find(entry.Namespace, entry.ID.Key)
	if pinned && trash.Keeps(live, entry) || exists && old.Created.After(entry.Created) && old.Options.Mode.Covers(entry.Options.Mode) {
		return state.ClaimCommand{}, agreement.ErrNothingToDo
	}
	put := []api.Claim{set.Merged(entry)}
	if own := set.FormOf(caller.Namespace); own != "" && own != entry.Form {
		put = set.InForm(caller.Namespace, entry.Form, put, nil)
	}
	cmd := set.Change(put, nil, by.members, now)
	cmd.Action, cmd.By, cmd.RequestID, cmd.NoQuota = actionImport, caller, line.RequestID, true
	return c.placeImported(ctx, cmd, line, set, entry.Form, by)
}

// placeImported returns cmd, which stores the claim of line in a form, with the form and holders of its pin.
func (c *Decider) placeImported(ctx context.Context, cmd state.ClaimCommand, line *api.BulkLine, set claims.Set, form api.Form,
	by placer) (state.ClaimCommand, error) {
	change, err := c.importedForm(ctx, line, set.Pin, cmd.Pin)
	if change != nil {
		if cmd.Sharding = change; set.RecordsForms { // even whole copies, which the saved pin did not have yet
			cmd.Put[len(cmd.Put)-1].Form = form
		}
	}
	if err == nil && cmd.Pin.IsEverywhere() && !set.Pin.IsEverywhere() && len(c.excluded(&cmd.Pin.PinOptions)) > 0 {
		return cmd, errTagsOnEveryPeer()
	}
	if err == nil && !cmd.Pin.IsEverywhere() {
		if promise.FormOf(cmd.Pin.Sharding) == api.FormShards { // replicas may stand in for a code that lacks peers
			cmd.Pin.ReplicationFactorMax = max(cmd.Pin.ReplicationFactorMax, promise.Least(form).Copies)
		}
		cmd.Pin.Allocations, err = c.placeImport(ctx, *cmd.Pin, line.Import, set.Pin, by)
	}
	return cmd, err
}

// restoreQuiet is how long after its last imported claim a restore from a backup counts as running.
const restoreQuiet = 10 * time.Minute

// Restoring reports whether claims are being restored from a backup, so that a missing claim may yet arrive.
func (c *Decider) Restoring() bool {
	return time.Since(time.Unix(0, c.lastRestore.Load())).Abs() < restoreQuiet // the clock may have been set back
}

// placeImport chooses the holders of an imported pin. An existing pin keeps its holders, because
// those in the export may be outdated. A new pin goes to the exported holders that are members,
// since they may have the blocks, and is filled up from the other peers. If fewer peers than the
// pin's minimum exist or have its tags, each of those stores one replica; repair adds more as peers join.
func (c *Decider) placeImport(ctx context.Context, pin api.Pin, from *api.Import, current api.Pin, by placer) ([]peer.ID, error) {
	members, named, have := by.members(), from.Allocations, current.Allocations
	if current.IsEverywhere() {
		have = slices.Clone(members)
	} else if len(have) == 0 {
		have = slices.DeleteFunc(filterMembers(named, members), c.deps.Peers.Draining)
		if len(pin.UserAllocations) > 0 { // the operator may have named them in place of those that had it
			have = without(have, c.excluded(&pin.PinOptions))
		}
	}
	pin.ReplicationFactorMax = max(pin.ReplicationFactorMax, pin.Sharding.RootHolders())
	lo, hi := min(pin.ReplicationFactorMin, max(len(members)-len(c.excluded(&pin.PinOptions)), 1)), pin.ReplicationFactorMax
	if lo <= len(have) && len(have) <= hi && len(have) >= min(len(named), hi) {
		return have, nil
	}
	pin.Shard = pin.RootOnly()
	request := c.newRepinRequest(ctx, by, current, pin.Cid, pin.PinOptions, have)
	if request.Min, request.Prefer = lo, named; from.KeepExisting { // a restore also makes do while members are down or full
		request.Min = 1
	}
	decision, err := by.place(ctx, request)
	return decision.Allocations, err
}

// filterMembers returns the distinct ids that are in members.
func filterMembers(ids, members []peer.ID) (out []peer.ID) {
	for _, id := range ids {
		if slices.Contains(members, id) && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}
