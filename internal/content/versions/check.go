package versions

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func (s Service) check(ctx context.Context, req ops.SyncRequest) (out api.SyncCheck, _ error) {
	versions, parts, err := s.claims(ctx, req.Options.Name)
	if err != nil {
		return out, err
	}
	if req.Verify && req.Cid.Defined() {
		return s.verify(ctx, req.Cid)
	}
	for _, scope := range api.AllScopes() {
		if caller.Of(ctx).May(scope) {
			out.Scopes |= api.NewScopes(scope)
		}
	}
	out.SameOptions = len(versions) > 0 && s.optionsAfter(versions[0], req.SyncPin).Same(versions[0].Options)
	if !req.Cid.Defined() {
		return out, nil
	}
	if err := s.checkChange(ctx, versions, req.Cid, req.SyncPin); err != nil {
		return out, err
	}
	_, err = s.Cluster.Allocate(ctx, req.Options)
	at := slices.IndexFunc(versions, func(v api.Claim) bool { return v.ID.Cid == req.Cid })
	if at < 0 {
		return out, cmp.Or(err, s.checkQuota(ctx, req.Size, parts))
	}
	// An existing version is already charged, and its holders need not be able to take new content.
	have, want := versions[at].Options, s.optionsAfter(versions[at], req.SyncPin)
	out.Warning = copiesWarning(caller.Of(ctx), versions[at], &want)
	sameHolders := want.ReplicationFactorMin <= have.ReplicationFactorMin && slices.Equal(want.Require, have.Require) && slices.Equal(want.Avoid, have.Avoid)
	if code := api.CodeOf(err); (sameHolders || have.ReplicationFactorMin == api.Everywhere) && (code == api.CodeNotEnoughPeers || code == api.CodeNoSpace) {
		return out, nil
	}
	return out, err
}

// verify has the holders of one of the caller's pins hash it, and repair it from an intact copy if there is one.
func (s Service) verify(ctx context.Context, c api.Cid) (api.SyncCheck, error) {
	namespace := caller.Of(ctx).In()
	if own, err := s.Pinset.ClaimsOf(namespace, c.Cid); err != nil || len(own) == 0 {
		return api.SyncCheck{Damaged: true}, err // it was unpinned meanwhile
	}
	intact, err := s.Verify(ctx, reuse.Existing{Root: c, Namespace: namespace, Wanted: math.MaxInt, NoSource: true})
	return api.SyncCheck{Damaged: intact == 0}, err
}

// checkChange fails if c is one of versions, and pin would take copies or time from it that the caller may not take.
func (s Service) checkChange(ctx context.Context, versions []api.Claim, c api.Cid, pin api.SyncPin) error {
	at := slices.IndexFunc(versions, func(v api.Claim) bool { return v.ID.Cid == c })
	if at < 0 {
		return nil
	}
	have, want := versions[at].Options, s.optionsAfter(versions[at], pin)
	earlier, fewer := reduction.EarlierExpiry(&want, &have), reduction.FewerCopies(&want, &have)
	switch {
	case earlier && have.Protect:
		return api.Errorf(api.CodeProtected, "the version %s is protected, so it cannot get an earlier expiry; omit the expiry", c)
	case (earlier || fewer) && !reduction.Permitted(caller.Of(ctx), false, false):
		return api.Errorf(api.CodeForbidden, "%s is already a version of %q, and fewer copies or an earlier expiry need the scope unpin; "+
			"omit those options, or use another name", c, have.Name)
	}
	return nil
}

// copiesWarning says why a version keeps its replication factors although want has lower ones, or leaves chosen
// ones to the cluster.
func copiesWarning(by api.Caller, version api.Claim, want *api.PinOptions) string {
	lower := reduction.FewerCopies(want, &version.Options) || want.ReplicationFactorMin == 0
	if !lower || reduction.Permitted(by, false, version.Options.Protect) {
		return ""
	}
	return reduction.Warning(by, version.ID, &version.Options)
}

// optionsAfter returns the options that a version gets if it is pinned again. It assumes that the cluster's defaults have not changed.
func (s Service) optionsAfter(version api.Claim, pin api.SyncPin) api.PinOptions {
	o, have := s.asNewest(api.PinRequest{Cid: version.ID.Cid}, pin, []api.Claim{version}).Options, version.Options
	o.Mode, o.Protect, o.Prefer = have.Mode, o.Protect || have.Protect, nil
	if s.Pinset.Version() < api.NamedHoldersSince {
		o.UserAllocations = nil
	}
	if version.Inherited.Replication || o.ReplicationFactorMin != 0 || o.ReplicationFactorMax != 0 {
		o.ReplicationFactorMin = cmp.Or(o.ReplicationFactorMin, have.ReplicationFactorMin)
		o.ReplicationFactorMax = cmp.Or(o.ReplicationFactorMax, have.ReplicationFactorMax)
	}
	if version.Inherited.Require && len(o.Require) == 0 {
		o.Require = have.Require
	}
	if version.Inherited.Avoid && len(o.Avoid) == 0 {
		o.Avoid = have.Avoid
	}
	return o
}

// checkQuota does not count the parts, because a sync unpins them if the version does not fit beside them.
func (s Service) checkQuota(ctx context.Context, size uint64, parts []api.Claim) error {
	n, _ := s.Pinset.Namespace(caller.Of(ctx).In())
	n.Usage.Pins += n.Trash.Pins // the bytes already include the trash
	for _, part := range parts {
		n.Usage.Pins -= min(n.Usage.Pins, 1)
		n.Usage.Bytes -= min(n.Usage.Bytes, part.Bytes)
	}
	if fits, err := held.FitsPin(ctx, s.Pinset, n, n.Usage.Pins); err != nil {
		return err
	} else if !fits {
		return api.Errorf(api.CodeOverQuota, "namespace %s has %d of its %d pins, and the version needs one more; "+
			"unpin something, purge the trash, or have max-pins raised", n.Name, n.Usage.Pins, n.Quota.MaxPins)
	}
	if left, limited := n.BytesLeft(); limited && size > left {
		return api.Errorf(api.CodeOverQuota, "the version counts in full, with %d bytes, but namespace %s has %d left; "+
			"unpin something, purge the trash, or have max-bytes raised", size, n.Name, left)
	}
	return nil
}
