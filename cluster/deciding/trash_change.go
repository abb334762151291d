package deciding

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Actions in the audit log.
const (
	actionRestore = "trash_restore"
	actionPurge   = "trash_purge"
)

// maxTrashWrites is how many entries are changed at once. Their commands share log entries.
const maxTrashWrites = 256

// TrashChanger restores and purges entries of the caller's trash on the leader. Repeating a request is harmless.
type TrashChanger struct{ decider *Decider }

// Restore pins entries again, as they were.
func (t TrashChanger) Restore(ctx context.Context, refs []ops.TrashRef) (api.TrashResult, error) {
	by := caller.Of(ctx)
	if err := t.endOldWaits(ctx, by.In(), refs); err != nil {
		return api.TrashResult{}, err
	}
	result, err := t.change(ctx, refs, t.planRestore)
	t.decider.Unpins.credit(by, int(result.Pins), t.decider.deps.Wall())
	return result, err
}

// endOldWaits stops awaiting the acceptances that the entries had before their unpin. A restored claim has its
// old creation time, so these would count as current and give it a second pin.pinned event (INV-AWAITED).
func (t TrashChanger) endOldWaits(ctx context.Context, namespace string, refs []ops.TrashRef) error {
	c := t.decider
	if _, err := c.deps.Log.ReadIndex(ctx); err != nil {
		return err
	}
	restored := make(map[api.ClaimID]bool, len(refs))
	for _, ref := range refs {
		restored[ref.ID] = true
	}
	cmd := state.SettlePinsCommand{Seen: c.deps.State.Applied(), At: c.deps.Wall()}
	for pin, err := range c.deps.State.AwaitedPins(api.EventID{}, c.deps.State.LastEvent()) {
		if err != nil {
			return err
		}
		if pin.Namespace != namespace || !restored[pin.ID] {
			continue
		}
		set, err := claims.Read(c.deps.State, pin.ID.Cid)
		if err != nil {
			return err
		}
		if _, pinned := set.Find(namespace, pin.ID.Key); !pinned {
			cmd.Outcomes = append(cmd.Outcomes, state.PinOutcome{Accepted: pin.Accepted})
		}
	}
	if len(cmd.Outcomes) == 0 {
		return nil
	}
	_, err := c.deps.Agreement.Propose(ctx, cmd)
	return err
}

// Purge removes entries for good.
func (t TrashChanger) Purge(ctx context.Context, refs []ops.TrashRef) (api.TrashResult, error) {
	return t.change(ctx, refs, t.planPurge)
}

// trashPlan returns the command for one entry, or agreement.ErrNothingToDo if an earlier attempt made the change.
type trashPlan func(by api.Caller, set claims.Set, ref ops.TrashRef) (state.ClaimCommand, error)

// change commits the command of plan for each entry. An entry that is refused does not stop the others.
func (t TrashChanger) change(ctx context.Context, refs []ops.TrashRef, plan trashPlan) (result api.TrashResult, _ error) {
	c, by := t.decider, caller.Of(ctx)
	if _, err := c.deps.Log.ReadIndex(ctx); err != nil { // a new leader may not have applied the unpins yet
		return result, err
	}
	refusals := []api.Code{api.CodeNotFound, api.CodeConflict, api.CodeForbidden, api.CodeOverQuota, api.CodeInvalid}
	outcomes := make([]error, len(refs))
	var group errgroup.Group
	group.SetLimit(maxTrashWrites)
	for i, ref := range refs {
		group.Go(func() error {
			_, outcomes[i] = c.Decide(ctx, ref.ID.Cid, func(context.Context) (agreement.Command, error) {
				set, err := claims.Read(c.deps.State, ref.ID.Cid)
				if err != nil {
					return nil, err
				}
				cmd, err := plan(by, set, ref)
				c.overReplicated.trackCommand(cmd)
				return cmd, err
			})
			return nil
		})
	}
	_ = group.Wait() // the errors are in outcomes
	for i, err := range outcomes {
		switch code := api.CodeOf(err); {
		case err == nil, errors.Is(err, agreement.ErrNothingToDo):
			result.Add(api.TrashResult{Pins: 1, Bytes: refs[i].Bytes})
		case slices.Contains(refusals, code):
			result.Add(api.TrashResult{Failed: 1, Failures: []api.TrashFailure{{Cid: refs[i].ID.Cid, Key: refs[i].ID.Key, Error: api.AsError(err)}}})
		default:
			return result, agreement.Unknown(err)
		}
	}
	return result, nil
}

// findEntry returns the entry that ref names, unless a later unpin has replaced it.
func findEntry(by api.Caller, set claims.Set, ref ops.TrashRef) (api.Claim, bool) {
	entry, exists := set.Find(trash.Of(by.In()), ref.ID.Key)
	return entry, exists && entry.Created.UnixMicro() == ref.TrashedMicros
}

func (t TrashChanger) planRestore(by api.Caller, set claims.Set, ref ops.TrashRef) (cmd state.ClaimCommand, _ error) {
	c := t.decider
	namespace, err := c.namespaceOf(by)
	if err != nil {
		return cmd, err
	}
	entry, exists := findEntry(by, set, ref)
	switch _, pinned := set.Find(namespace.Name, ref.ID.Key); {
	case !exists && pinned:
		return cmd, agreement.ErrNothingToDo
	case !exists:
		return cmd, api.Errorf(api.CodeNotFound, "%s is no longer in the trash as it was; see 'cluster-ctl trash ls'", ref.ID)
	case pinned:
		return cmd, api.Errorf(api.CodeConflict, "%s was pinned again with another depth or an earlier expiry; unpin it, then restore it", ref.ID)
	}
	for _, err := range []error{namespace.CheckActive(), c.checkDenied(&api.PinRequest{Cid: set.Cid}), checkClaimCount(set, namespace.Name, ref.ID.Key, false)} {
		if err != nil {
			return cmd, err
		}
	}
	claim := chargeAs(trash.Original(entry), entry)
	claims.CapReplication(&claim.Options, namespace.Quota)
	cmd = set.Change([]api.Claim{claim}, []api.Claim{entry}, c.members, c.deps.Wall())
	cmd.Action, cmd.By, cmd.NoQuota = actionRestore, by, trash.IsRetired(entry) // no quota refuses a restore
	return cmd, nil
}

func (t TrashChanger) planPurge(by api.Caller, set claims.Set, ref ops.TrashRef) (cmd state.ClaimCommand, _ error) {
	entry, exists := findEntry(by, set, ref)
	if _, pinned := set.Find(by.In(), ref.ID.Key); !exists && (pinned || entry.Trashed != nil) {
		return cmd, api.Errorf(api.CodeConflict, "%s was pinned again meanwhile, and was not purged", ref.ID)
	} else if !exists {
		return cmd, agreement.ErrNothingToDo
	}
	cmd = set.Change(nil, []api.Claim{entry}, t.decider.members, t.decider.deps.Wall())
	cmd.Action, cmd.By = actionPurge, by
	return cmd, nil
}

// NewTrashChanger returns the leader's side of restoring and purging. It is for the packages of this module.
func NewTrashChanger(decider *Decider) TrashChanger { return TrashChanger{decider} }
