package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
)

// repairInterval is the time between passes over all selected entries, which pin those that are missing.
const repairInterval = 24 * time.Hour

// A version is a verified index with the budget that it is applied with.
type version struct {
	Root   api.Cid   `json:"root,omitzero"`
	Budget api.Bytes `json:"budget,omitempty"`
}

// progress is the stored state of a follow. Unless Held is set, every entry claim belongs to Applied or Next:
// Next is stored before the first change for it, and every step can be repeated.
type progress struct {
	Applied  version           `json:"applied,omitzero"`
	Next     version           `json:"next,omitzero"`
	Added    bool              `json:"added,omitempty"` // the entries of Next have been pinned
	Selected api.FollowEntries `json:"selected"`        // includes the refused entries
	Refused  refusals          `json:"refused,omitzero"`
	Repaired time.Time         `json:"repaired,omitzero"`
	retention
}

// Follower implements follow.PinsetHandler.
type Follower struct{ deps Deps }

// NewFollower returns a Follower.
func NewFollower(deps Deps) Follower { return Follower{deps} }

// A run is one call of Sync.
type run struct {
	Deps
	follow           api.Follow
	indexes, entries claimSet
	progress
}

func (f Follower) newRun(followed api.Follow) *run {
	return &run{Deps: f.deps, follow: followed,
		indexes: claimSet{f.deps, followed.Namespace, managed.FollowedIndexKey(followed.ID), metaIndex},
		entries: claimSet{f.deps, followed.Namespace, managed.FollowedEntryKey(followed.ID), metaEntry}}
}

// Sync takes the next step towards the follow's target.
func (f Follower) Sync(ctx context.Context, followed api.Follow, saved string) (follow.Synced, error) {
	r := f.newRun(followed)
	if saved != "" {
		if err := json.Unmarshal([]byte(saved), &r.progress); err != nil {
			return follow.Synced{State: saved}, fmt.Errorf("read the state of the follow; remove it and add it again: %w", err)
		}
	}
	target := r.Applied
	if followed.Target.Defined() {
		budget, err := r.budget(ctx)
		if err != nil {
			return follow.Synced{}, err
		}
		target = version{followed.Target, budget}
	}
	err := r.step(ctx, target)
	if errors.Is(err, api.ErrNotFound) && (r.lostIndex(ctx, r.Applied, target) || r.lostIndex(ctx, r.Next, target)) {
		err = r.startOver(ctx, target)
	}
	complete := target.Root.Defined() && r.Applied == target && !r.Next.Root.Defined()
	if err == nil && complete {
		err = r.Refused.err()
	}
	kept := r.Selected
	kept.Kept -= min(kept.Kept, r.Refused.Count)
	kept.KeptBytes -= min(kept.KeptBytes, r.Refused.Bytes)
	state, badState := json.Marshal(r.progress)
	return follow.Synced{Complete: complete, State: string(state), Entries: kept}, errors.Join(err, badState)
}

// IsPinset reports whether root is the root of a valid index.
func (f Follower) IsPinset(ctx context.Context, root api.Cid) bool {
	_, err := pinindex.Open(ctx, f.deps.read, root.Cid)
	return err == nil
}

// Remove unpins the follow's entries and indexes.
func (f Follower) Remove(ctx context.Context, followed api.Follow, _ string) error {
	r := f.newRun(followed)
	if err := r.entries.removeExcept(ctx); err != nil {
		return err
	}
	return r.indexes.removeExcept(ctx)
}

func (r *run) step(ctx context.Context, target version) error {
	// Only the stored state shows that an index is no longer needed.
	if err := r.indexes.retireExcept(ctx, r.Applied.Root.Cid, r.Next.Root.Cid, target.Root.Cid); err != nil {
		return err
	}
	if err := r.removeOversized(ctx); err != nil {
		return err
	}
	if r.Added && target == r.Applied { // the publisher has reverted Next; finishing it would unpin what the target lists
		r.Applied, r.Next, r.Added = r.Next, r.Applied, false
		return nil
	}
	if r.Next.Root.Defined() {
		// A newer target ends the wait for the content of Next, but only if it is valid.
		var invalid error
		if target != r.Next {
			invalid = r.verify(ctx, r.Next, target)
		}
		if err := r.advance(ctx, target != r.Next && invalid == nil); err != nil || invalid != nil || r.Next.Root.Defined() {
			return errors.Join(invalid, err)
		}
	}
	if target == r.Applied {
		if err := r.repair(ctx); err != nil {
			return err
		}
		return r.releaseHeld(ctx)
	}
	if err := r.verify(ctx, r.Applied, target); err != nil {
		return err
	}
	if smaller, err := r.roomForIndex(ctx, target); err != nil {
		return err
	} else if smaller != r.Applied {
		r.Next, r.Added = smaller, false
		return nil
	}
	if err := r.pinIndex(ctx, target); err != nil {
		return err
	}
	r.Next, r.Added = target, false
	return nil
}

// lostIndex reports whether v is an earlier index than target that neither the cluster nor a connected node has, as
// after a restore. Publishers do not keep earlier indexes, so waiting would not help.
func (r *run) lostIndex(ctx context.Context, v, target version) bool {
	if !v.Root.Defined() || v.Root == target.Root {
		return false
	}
	lost, _ := r.indexes.lost(ctx, v.Root.Cid) // the next check asks again
	return lost && errors.Is(r.verify(ctx, version{}, v), api.ErrNotFound)
}

// startOver forgets the earlier indexes if target is valid, so that it is applied in full. The entries that it
// does not list are held until its own have as many copies.
func (r *run) startOver(ctx context.Context, target version) error {
	if err := r.verify(ctx, version{}, target); err != nil {
		return err
	}
	r.Logger.Warn("an earlier index of a followed pinset is lost; comparing all pins with the newest",
		"namespace", r.follow.Namespace, "name", r.follow.Name)
	r.progress = progress{Selected: r.Selected, retention: holdAll()}
	return nil
}

func (r *run) pinIndex(ctx context.Context, v version) error {
	options := r.follow.Options
	options.Name = "index of " + r.follow.Name
	return r.indexes.putIndex(ctx, v.Root.Cid, r.Applied.Root.Cid, options)
}

// verify fetches and checks the blocks of an index that trusted lacks.
func (r *run) verify(ctx context.Context, trusted, v version) error {
	from, to, err := r.open(ctx, trusted, v)
	if err != nil {
		return err
	}
	switch size, budget := api.Bytes(to.Index.Totals().IndexBytes), r.follow.Options.MaxSize; {
	case size > budget:
		return api.Errorf(api.CodeTooLarge, "the index of the pinset alone has %s, more than the budget of %s; follow it with a larger budget", size, budget)
	case size > v.Budget: // tenants choose the budget, and the blocks are fetched before they are charged
		return api.Errorf(api.CodeOverQuota, "the index of the pinset alone has %s, but the namespace's quota leaves %s; have max-bytes raised", size, v.Budget)
	}
	return to.Index.Verify(ctx, r.read, from.Index)
}

// slack is the fraction of its published size by which an entry may be larger, because the size that a
// holder reports for an updated pin is not always exact.
const slack = 64

func sizeLimit(e pinindex.Entry) api.Bytes { return api.Bytes(e.Size + e.Size/slack + 1) }

// publishedSize is the inverse of sizeLimit, for the claim on an entry.
func publishedSize(claim api.Claim) uint64 {
	limit := remainder(uint64(claim.Options.MaxSize), 1)
	return limit - limit/(slack+1)
}

// open returns what this follower keeps of two versions.
func (r *run) open(ctx context.Context, a, b version) (from, to pinindex.Selection, err error) {
	selection := func(v version) (pinindex.Selection, error) {
		index, err := pinindex.Open(ctx, r.read, v.Root.Cid)
		left := uint64(v.Budget) - min(uint64(v.Budget), index.Totals().IndexBytes)
		return pinindex.Selection{Index: index, Room: left / (slack + 1) * slack}, err
	}
	if from, err = selection(a); err == nil {
		to, err = selection(b)
	}
	return from, to, err
}

// advance applies Next. It waits for the new entries unless Next is superseded.
func (r *run) advance(ctx context.Context, superseded bool) error {
	if err := r.pinIndex(ctx, r.Next); err != nil {
		return err
	}
	if waits, err := r.awaitQuota(ctx); waits || err != nil {
		return err
	}
	// Another leader must be able to read the index, in order to finish the change.
	if complete, err := r.indexes.complete(ctx, r.Next.Root.Cid); !complete {
		return err
	}
	from, to, err := r.open(ctx, r.Applied, r.Next)
	if err != nil {
		return err
	}
	u := update{r, from, to}
	if !r.Added {
		if err := u.start(ctx); err != nil {
			return err
		}
		r.Added = true
	}
	if complete, err := u.check(ctx, !superseded); err != nil || !complete && !superseded {
		return err
	}
	if done, err := u.finish(ctx, superseded); !done {
		return err
	}
	if !r.Applied.Root.Defined() {
		r.Repaired = r.Wall().UTC()
	}
	r.Applied, r.Next, r.Added = r.Next, version{}, false
	return nil
}

// repair pins the selected entries that were refused or that a user has unpinned, if that is due.
func (r *run) repair(ctx context.Context) error {
	if !r.Applied.Root.Defined() || !r.Refused.Quota && !walltime.Elapsed(r.Repaired, r.Wall(), repairInterval) {
		return nil
	}
	from, to, err := r.open(ctx, version{}, r.Applied)
	if err != nil {
		return err
	}
	u := update{r, from, to}
	if err := u.holdForgotten(ctx); err != nil {
		return err
	}
	r.Refused = refusals{}
	if err := u.pinAdded(ctx); err != nil {
		r.Repaired = time.Time{}
		return err
	}
	r.Repaired = r.Wall().UTC()
	_, err = u.check(ctx, false)
	return err
}
