package versions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
)

// removalWait is how long retire waits for the leader, so that the next command finds one pin of that name, and its quota free.
const removalWait = 2 * time.Second

// retire has the versions beyond r.Keep replaced by the newest (INV-REPLACE).
func (s Service) retire(ctx context.Context, r api.SyncRetention) (out []api.SyncVersion, _ error) {
	versions, _, err := s.claims(ctx, r.Name)
	versions = slices.DeleteFunc(versions, func(v api.Claim) bool { return v.ReplacedBy.Defined() })
	if err != nil || len(versions) == 0 {
		return nil, err
	}
	if c := versions[0].ID.Cid; r.Newest.Defined() && c != r.Newest {
		return nil, api.Errorf(api.CodeConflict, "the newest version of %q is %s, not %s, so none was retired", r.Name, c, r.Newest)
	}
	surplus, err := s.surplus(ctx, versions[1:], r.Keep-1)
	if err != nil {
		return nil, err
	}
	newest, retired := versions[0], map[api.Cid]api.Claim{}
	var awaited []api.Cid
	for _, old := range surplus {
		outcome, err := s.replace(ctx, old, newest, r.Force)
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

// surplus returns the versions after the first keep that have a complete copy. One without a copy
// is of no use for a rollback, so it must not displace an older one.
func (s Service) surplus(ctx context.Context, older []api.Claim, keep int) ([]api.Claim, error) {
	for ; keep > 0 && len(older) > 0; older = older[1:] {
		info, err := s.Cluster.Status(ctx, older[0].ID.Cid, false)
		if err != nil {
			return nil, err
		}
		if copies.In(info).HasCopy() {
			keep--
		}
	}
	return older, nil
}

func (s Service) replace(ctx context.Context, old, next api.Claim, force bool) (outcome replace.Outcome, _ error) {
	err := s.change(ctx, old, func(pin api.Pin) error {
		successor, err := s.pinOf(next)
		if err == nil {
			outcome, err = replace.Retire(ctx, s.Cluster, replace.Request{Old: pin, Next: successor, Claim: &old.ID.Key, Force: force})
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
