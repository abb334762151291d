package versions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// removalWait is how long retire waits for the leader, so that the next command finds one pin of that name, and its quota free.
const removalWait = 2 * time.Second

// retire has the versions beyond r.Keep replaced by the newest, or by the published target (INV-REPLACE).
func (s Service) retire(ctx context.Context, r api.SyncRetention) (out []api.SyncVersion, _ error) {
	versions, parts, err := s.claims(ctx, r.Name)
	versions = slices.DeleteFunc(versions, func(v api.Claim) bool { return v.ReplacedBy.Defined() })
	if err != nil || len(versions) == 0 {
		return nil, err
	}
	if c := versions[0].ID.Cid; r.Newest.Defined() && c != r.Newest {
		return nil, api.Errorf(api.CodeConflict, "the newest version of %q is %s, not %s, so none was retired", r.Name, c, r.Newest)
	}
	var surplus []api.Claim
	successor := versions[0]
	if r.Published.Defined() {
		successor, surplus, err = s.unpublished(ctx, r, versions, parts)
	} else {
		surplus, err = s.surplus(ctx, versions[1:], r.Keep-1)
	}
	if err != nil {
		return nil, err
	}
	retired := map[api.Cid]api.Claim{}
	var awaited []api.Cid
	for _, old := range surplus {
		outcome, err := s.replace(ctx, old, successor, r.Force)
		if errors.Is(err, api.ErrNotFound) {
			continue
		}
		if err != nil && api.CodeOf(err) != api.CodeProtected {
			return nil, err
		}
		version := describe(old)
		if version.Retired = outcome != replace.Postponed; version.Retired {
			retired[version.Cid], awaited = old, append(awaited, version.Cid)
		}
		out = append(out, version)
	}
	replace.AwaitRemoval(ctx, func(_ context.Context, c api.Cid) (api.Pin, error) { return s.pinOf(retired[c]) }, removalWait, awaited...)
	return out, nil
}

// surplus returns the versions after the first keep that have a complete copy and were not held back. Any other
// is of no use for a rollback, so it must not displace an older one.
func (s Service) surplus(ctx context.Context, older []api.Claim, keep int) ([]api.Claim, error) {
	for ; keep > 0 && len(older) > 0; older = older[1:] {
		info, err := s.Cluster.Status(ctx, older[0].ID.Cid, false)
		if err != nil {
			return nil, err
		}
		if copies.In(info).HasCopy() && older[0].Options.Metadata[managed.SyncHeldBackKey] == "" {
			keep--
		}
	}
	return older, nil
}

// unpublished returns the claim of a name or version on r.Published, and the versions that are to make room for the next one.
// They are among those that would go once that is stored. A rollback, a restore, a broken build or a sync that was killed leaves them.
func (s Service) unpublished(ctx context.Context, r api.SyncRetention, versions, parts []api.Claim) (target api.Claim, surplus []api.Claim, _ error) {
	claims, err := s.Pinset.ClaimsOf(caller.Of(ctx).In(), r.Published.Cid)
	at := slices.IndexFunc(claims, func(c api.Claim) bool { return c.ID.IsName() && !c.Pending && !held.IsEarlierTarget(c) })
	if at < 0 {
		claims, at = slices.Clone(versions), slices.IndexFunc(versions, func(v api.Claim) bool { return v.ID.Cid == r.Published })
	}
	if err != nil || at < 0 || s.checkQuota(ctx, r.Size, parts) == nil {
		return target, nil, err
	}
	surplus, err = s.surplus(ctx, versions, r.Keep-1)
	surplus = slices.DeleteFunc(surplus, func(v api.Claim) bool { return v.ID.Cid == r.Published || v.Options.Protect && !r.Force })
	if err != nil || s.checkQuota(ctx, r.Size, slices.Concat(parts, surplus)) != nil {
		return target, nil, err
	}
	return claims[at], surplus, nil
}

func (s Service) replace(ctx context.Context, old, next api.Claim, force bool) (outcome replace.Outcome, _ error) {
	err := s.change(ctx, old, func(pin api.Pin) error {
		successor, err := s.pinOf(next)
		if err == nil {
			outcome, err = replace.Retire(ctx, s.Cluster, replace.Request{Old: pin, Next: successor, Claim: &old.ID.Key, NextKey: next.ID.Key, Force: force})
		}
		return err
	})
	return outcome, err
}

// change calls write with the pin of a claim, and again if that conflicts with a change of the pin, such as a repair.
func (s Service) change(ctx context.Context, claim api.Claim, write func(api.Pin) error) error {
	pin, err := s.pinOf(claim)
	for err == nil {
		failure, tried := write(pin), pin.Revision
		if !errors.Is(failure, api.ErrConflict) {
			return failure
		}
		if _, err := s.Cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
			return err
		}
		if pin, err = s.pinOf(claim); err == nil && pin.Revision == tried {
			return failure
		}
	}
	return err
}

// pinOf returns a claim as a pin with its revision. It fails with api.ErrNotFound if the claim is gone, or has become a later version.
func (s Service) pinOf(claim api.Claim) (api.Pin, error) {
	pin, _, err := s.Pinset.Get(claim.ID.Cid.Cid) // first, so that the revision is not newer than the claim
	if err != nil {
		return pin, err
	}
	current, err := s.Pinset.ClaimsOf(claim.Namespace, claim.ID.Cid.Cid)
	if err == nil && !slices.ContainsFunc(current, func(c api.Claim) bool { return c.ID == claim.ID && numberOf(c) == numberOf(claim) }) {
		err = api.ErrNotFound
	}
	pin.Cid, pin.PinOptions = claim.ID.Cid, claim.Options
	return pin, err
}

func (s Service) dropParts(ctx context.Context, name string) error {
	_, parts, err := s.claims(ctx, name)
	for _, part := range parts {
		err := s.change(ctx, part, func(pin api.Pin) error { // with a revision, the unpin guard does not count it
			_, err := s.Cluster.Unpin(ctx, api.UnpinRequest{Cid: pin.Cid, Claim: &part.ID.Key, Revision: pin.Revision})
			return err
		})
		if err != nil && !errors.Is(err, api.ErrNotFound) {
			return err
		}
	}
	return err
}
