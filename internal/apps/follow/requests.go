package follow

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	// addWait is how long a new follow waits for its first check, so that the response can show the result.
	addWait = 3 * time.Second
	// requestWait is how long a request waits for a check or a removal. It is below the limit of an RPC.
	requestWait = 20 * time.Second
	// tenantCheckGap is how long after a check a caller that is not an administrator can request another.
	tenantCheckGap = 5 * time.Second
)

// Actions in the audit log.
const (
	actionAdd    = "follow_add"
	actionRemove = "follow_remove"
)

func errNotLeader() error {
	return api.Errorf(api.CodeNoLeader, "this peer does not run the follows now")
}

// Do executes a request of the caller req.By. It fails with no_leader unless this peer leads.
func (l *Leader) Do(ctx context.Context, req api.FollowRequest) (result api.FollowResult, err error) {
	if l.deps.Names == nil {
		return result, api.Errorf(api.CodeUnsupported, "the leader's IPFS node cannot resolve names")
	}
	if _, leads := l.running(); !leads {
		return result, errNotLeader()
	}
	if req.Op != api.FollowOpHealth {
		result.Pending, err = l.change(api.WithCaller(ctx, req.By), req)
	}
	result.Health = l.health(req.By.In())
	return result, err
}

// change executes a request, and waits a while for the follow's worker. pending means that it has not finished.
func (l *Leader) change(ctx context.Context, req api.FollowRequest) (pending bool, err error) {
	if req.Spec, err = req.Spec.Normalized(); err != nil {
		return false, err
	}
	unlock, err := l.lock(ctx)
	if err != nil {
		return false, err
	}
	key, wait := followKey{req.By.In(), req.Spec.Name}, requestWait
	switch req.Op {
	case api.FollowOpAdd:
		wait, err = addWait, l.add(ctx, key, req.Spec)
	case api.FollowOpRemove:
		err = l.remove(ctx, key, req.KeepPins)
	case api.FollowOpCheck:
		err = l.admitCheck(ctx, key)
	default:
		err = api.Errorf(api.CodeUnsupported, "the leader does not support the operation %q on follows; upgrade it", req.Op)
	}
	w, checked := l.start(key, err == nil) // also after an error, which may have stopped the worker
	unlock()
	if err != nil || w == nil {
		return true, err
	}
	select {
	case <-checked:
		return false, nil
	case <-w.done:
		return req.Op != api.FollowOpRemove, nil
	case <-time.After(wait):
	case <-ctx.Done():
	}
	return true, nil
}

// add creates a follow, or replaces the settings of an existing one.
func (l *Leader) add(ctx context.Context, key followKey, spec api.FollowSpec) error {
	r, err := l.admitAdd(ctx, key, spec)
	if err == nil && !spec.Pinset {
		err = l.keepCopies(ctx, r, &spec.Options)
	}
	if err != nil {
		return err
	}
	// The worker pins with an administrator's rights, so the caller's are checked here.
	if err := l.deps.Cluster.CheckPlacement(ctx, placement(spec.Options)); err != nil {
		return err
	}
	if err := l.stop(ctx, key); err != nil {
		return err
	}
	configure := func(r *record) {
		r.Keep, r.Interval, r.Pinset, r.Options = spec.Keep, spec.IntervalSeconds, spec.Pinset, spec.Options.Query().Encode()
	}
	if _, err := l.deps.save(ctx, key, actionAdd, configure); !errors.Is(err, api.ErrNotFound) {
		return err
	}
	configure(r)
	return l.deps.records().Audited(actionAdd).Put(ctx, records.Entry[record]{Namespace: key.namespace, Name: key.name, Value: *r})
}

// admitAdd checks a request to add a follow, and returns the existing record or a new one.
func (l *Leader) admitAdd(ctx context.Context, key followKey, spec api.FollowSpec) (*record, error) {
	by := caller.Of(ctx)
	switch {
	case api.IsDNSLink(spec.Name) && l.deps.DNS == nil:
		return nil, errNoDNS(spec.Name)
	case spec.Pinset && spec.Keep > 1:
		return nil, api.Errorf(api.CodeInvalid, "a followed pinset keeps only its current version; omit keep")
	case spec.Pinset && l.deps.Pinsets == nil:
		return nil, errNoPinsets()
	case spec.Interval() < api.MinTenantFollowInterval && !by.May(api.ScopeAdmin):
		return nil, api.Errorf(api.CodeForbidden, "only administrators can check a name more than once a minute; raise the interval")
	}
	r, err := l.deps.load(key.namespace, key.name)
	switch {
	case errors.Is(err, api.ErrNotFound):
		return l.newRecord(ctx, key, spec.Keep)
	case err != nil:
		return nil, err
	case r.Removing:
		return nil, api.Errorf(api.CodeConflict, "the follow of %s is still being removed; try again when 'cluster-ctl follow ls' no longer lists it", key.name)
	case r.Pinset && !spec.Pinset:
		return nil, api.Errorf(api.CodeConflict, "%s is followed as a pinset with a budget of %s; to replace its settings, give --budget again "+
			"(in the API, pinset and max-size)", key.name, r.options.MaxSize)
	case !r.Pinset && spec.Pinset:
		return nil, api.Errorf(api.CodeConflict, "%s is already followed without --budget; to follow it as a pinset, first run 'cluster-ctl follow rm %[1]s'", key.name)
	case (spec.Keep < r.Keep || r.Pinset && !spec.Options.Same(r.options)) && !by.May(api.ScopeUnpin):
		return nil, api.Errorf(api.CodeForbidden, "%s is already followed, and these settings could unpin content, which needs the scope unpin", key.name)
	}
	return r, nil
}

// keepCopies raises the replication factors of options to those of the pinned versions, unless the caller may lower them.
func (l *Leader) keepCopies(ctx context.Context, r *record, options *api.PinOptions) error {
	if reduction.Permitted(caller.Of(ctx), false, false) {
		return nil
	}
	kept, err := l.deps.versions(ctx, r)
	for _, v := range kept {
		if options.ReplicationFactorMin != 0 || options.ReplicationFactorMax != 0 || !v.claim.Inherited.Replication {
			reduction.KeepCopies(options, &v.claim.Options)
		}
	}
	return err
}

func (l *Leader) newRecord(ctx context.Context, key followKey, keep int) (*record, error) {
	limit := api.MaxFollows
	if key.namespace == api.DefaultNamespace {
		limit = maxDefaultFollows
	}
	existing, err := l.deps.records().Keys(ctx, key.namespace)
	if err != nil {
		return nil, err
	}
	if len(existing) >= limit {
		return nil, api.Errorf(api.CodeOverQuota, "namespace %s has %d follows, which is the limit; remove one with 'cluster-ctl follow rm'", key.namespace, limit)
	}
	id := make([]byte, 8)
	_, _ = rand.Read(id) // it never fails
	r := &record{namespace: key.namespace, name: key.name,
		Follow: managed.Follow{ID: hex.EncodeToString(id), Created: l.deps.now(), Creator: caller.Of(ctx).Principal()}}
	kept, err := l.deps.versions(ctx, r)
	if len(kept) > keep && !caller.Of(ctx).May(api.ScopeUnpin) {
		return nil, api.Errorf(api.CodeForbidden, "an earlier follow of %s left %d versions pinned, and keeping fewer needs the scope unpin; raise keep", key.name, len(kept))
	}
	return r, err
}

// remove marks a follow as being removed, which its worker completes. With keepPins it removes only the record,
// even an invalid one.
func (l *Leader) remove(ctx context.Context, key followKey, keepPins bool) error {
	if _, err := l.deps.load(key.namespace, key.name); errors.Is(err, api.ErrNotFound) {
		return err
	}
	if err := l.stop(ctx, key); err != nil {
		return err
	}
	var err error
	if keepPins {
		if err := l.deps.cancelReplacements(ctx, key); err != nil {
			return err
		}
		err = l.deps.records().Audited(actionRemove).Remove(ctx, key.namespace, key.name)
	} else {
		_, err = l.deps.save(ctx, key, actionRemove, func(r *record) { r.Removing = true })
	}
	if errors.Is(err, api.ErrNotFound) { // the worker has just completed an earlier removal
		return nil
	}
	return err
}

func (l *Leader) admitCheck(ctx context.Context, key followKey) error {
	r, err := l.deps.load(key.namespace, key.name)
	if err != nil || caller.Of(ctx).May(api.ScopeAdmin) {
		return err
	}
	if since := l.deps.now().Sub(l.health(key.namespace)[r.ID].LastCheck); since >= 0 && since < tenantCheckGap {
		return api.Errorf(api.CodeRateLimited, "%s was checked less than %s ago; try again then", key.name, tenantCheckGap)
	}
	return nil
}
