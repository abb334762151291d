package dirsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ErrSuperseded means that a concurrent run has stored a later version.
var ErrSuperseded = errors.New("another sync of this name has stored a later version")

// finish saves the options, publishes the stored version and retires the old ones. A later run does what is left.
func (r *run) finish(ctx context.Context) error {
	if err := r.save(ctx); err != nil {
		return err
	}
	name, err := r.ownedName(ctx) // before the versions, so that a later run's publication is never overwritten
	if err != nil {
		return err
	}
	pins, err := r.cluster.SyncVersions(ctx, r.Params.Name)
	switch {
	case err != nil:
		return err
	case len(pins) == 0 || pins[0].Part:
		return errors.New("it was unpinned at once; run the command again")
	case pins[0].Cid != r.result.Cid:
		return fmt.Errorf("%w, %s", ErrSuperseded, pins[0].Cid)
	}
	if slices.ContainsFunc(pins, isPart) {
		if err := r.cluster.SyncDropParts(ctx, r.Params.Name); err != nil {
			return fmt.Errorf("cannot unpin the parts of the upload: %w", err)
		}
	}
	if target := api.Path("/ipfs/" + r.result.Cid.String()); r.Publish != "" && name.Path != target {
		request := api.NamePublish{Label: r.Publish, Previous: cmp.Or(name.Path, api.NoPath),
			NameTarget: api.NameTarget{Path: target, NoPin: !name.PinsTargets()}}
		if _, err := r.cluster.PublishOwnedName(ctx, request); err != nil {
			return fmt.Errorf("cannot publish it: %w", err)
		}
	}
	r.dropHeldBack(ctx, pins)
	if r.doubt != "" || len(r.surplus(pins, r.result.Cid)) == 0 {
		return nil
	}
	old, err := r.cluster.SyncRetire(ctx, api.SyncRetention{Name: r.Params.Name, Keep: r.Keep, Force: r.Force, Newest: r.result.Cid})
	if err != nil {
		return fmt.Errorf("cannot retire the older versions (--keep 0 leaves them): %w", err)
	}
	r.noteRetired(old)
	return nil
}

// makeRoom follows a refusal by the quota. It has the versions retired early that the run would retire at its end,
// except the live one, if the new one then fits. It reports whether any has gone.
func (r *run) makeRoom(ctx context.Context, pins []api.SyncVersion) (bool, error) {
	if r.doubt != "" || len(r.surplus(pins, r.result.Cid)) == 0 {
		return false, nil
	}
	live, err := r.live(ctx, pins)
	if err != nil || !live.Defined() {
		return false, err
	}
	old, err := r.cluster.SyncRetire(ctx, api.SyncRetention{Name: r.Params.Name, Keep: r.Keep, Force: r.Force,
		Published: live, Size: r.tree.bytes})
	if code := api.CodeOf(err); code == api.CodeUnsupported || code == api.CodeInvalid { // the peer is older
		return false, nil
	}
	before := len(r.result.Retired)
	for _, v := range old {
		if v.Retired {
			r.result.Retired = append(r.result.Retired, v.Cid)
			r.warn(fmt.Sprintf("the unpublished version %s was retired before the upload, to make room in the quota", v.Cid))
		}
	}
	return len(r.result.Retired) > before, err
}

// live returns the target of the published name. Without a name, it returns the newest good version if one that was
// held back takes up room. Any other version might be the one that readers use, so the result is undefined then.
func (r *run) live(ctx context.Context, pins []api.SyncVersion) (api.Cid, error) {
	if r.published != "" {
		root, _, _ := strings.Cut(strings.TrimPrefix(string(r.published), "/ipfs/"), "/")
		target, _ := api.ParseCid(root) // undefined for another IPNS name
		return target, nil
	}
	if held, err := r.heldBack(ctx, pins); err != nil || len(held) == 0 {
		return api.Cid{}, err
	}
	return r.lastAccepted(ctx, pins)
}

func isPart(pin api.SyncVersion) bool { return pin.Part }

// ownedName returns the name to publish, if there is one.
func (r *run) ownedName(ctx context.Context) (api.OwnedName, error) {
	if r.Publish == "" {
		return api.OwnedName{}, nil
	}
	name, err := r.cluster.OwnedName(ctx, r.Publish)
	if errors.Is(err, api.ErrNotFound) {
		err = fmt.Errorf("--publish needs a name from 'cluster-ctl name create': %w", err)
	}
	return name, err
}

// surplus predicts the answer of SyncRetire once the given version is the newest.
func (r *run) surplus(pins []api.SyncVersion, newest api.Cid) []api.SyncVersion {
	older := slices.DeleteFunc(slices.Clone(pins), func(v api.SyncVersion) bool { return v.Part || v.Retired || v.Cid == newest })
	if r.Keep == 0 || len(older) < r.Keep {
		return nil
	}
	for i := range older {
		older[i].Retired = r.Force || !older[i].Protected
	}
	return older[r.Keep-1:]
}

func (r *run) noteRetired(old []api.SyncVersion) {
	for _, v := range old {
		switch {
		case v.Retired:
			r.result.Retired = append(r.result.Retired, v.Cid)
		case v.Protected && !r.Force:
			r.warn(fmt.Sprintf("the older version %s is protected and stays pinned; --force retires it", v.Cid))
		default:
			r.warn(fmt.Sprintf("the older version %s stays pinned until the next sync, because the new one has fewer copies", v.Cid))
		}
	}
}
