package naming

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	commitTimeout = time.Minute // less than grace
	statusWait    = 500 * time.Millisecond
	// minUserLifetime bounds the log writes that a customer's renewals cause.
	minUserLifetime = 5 * time.Minute
)

func (l *Leader) publish(ctx context.Context, req ops.Managed[api.NamePublish]) (api.OwnedName, error) {
	if err := l.Cluster.Barrier(ctx); err != nil {
		return api.OwnedName{}, err
	}
	e, err := l.find(ctx, req.Request.Label)
	if target := &req.Request.NameTarget; !target.Pin && !view(e).PinsTargets() {
		target.NoPin = true
	}
	if err = cmp.Or(err, checkManager(e, req.Manager), l.admit(ctx, e.Name, &req.Request)); err != nil {
		return api.OwnedName{}, err
	}
	if e.Value.Standby && req.Manager != "" {
		return api.OwnedName{}, api.Errorf(api.CodeConflict, "the name is on standby since it was restored; "+
			"if the original cluster is gone, repeat 'cluster-ctl backup restore' with --take-over")
	}
	if e, err = l.commit(ctx, e, req.Request, content{}); err != nil {
		return api.OwnedName{}, err
	}
	l.putBriefly(ctx, e.Name)
	return view(e), nil
}

// admit makes the paths of a valid request canonical, and checks the caller's rights.
func (l *Leader) admit(ctx context.Context, name string, req *api.NamePublish) error {
	for _, path := range []*api.Path{&req.Path, &req.Previous} {
		if canonical, err := api.ParseNamePath(string(*path)); err == nil {
			*path = canonical
		}
	}
	switch by := caller.Of(ctx); {
	case l.Routing == nil:
		return api.Errorf(api.CodeUnsupported, "the leader's IPFS node cannot publish IPNS records; use an embedded or external Kubo")
	case strings.HasPrefix(string(req.Path)+"/", name+"/"):
		return api.Errorf(api.CodeInvalid, "a name cannot point to itself; give another target")
	case pins(req.NameTarget) && !by.May(api.ScopePin):
		return api.Errorf(api.CodeForbidden, "pinning the target needs the scope pin; use such a token, or --no-pin (pin=false)")
	case req.Lifetime != 0 && req.Lifetime < minUserLifetime && !by.May(api.ScopeAdmin):
		return api.Errorf(api.CodeForbidden, "a lifetime below 5m needs the scope admin; choose a longer one")
	}
	return nil
}

// commit pins a target and then stores it. earlier is a record from before an import, or zero.
func (l *Leader) commit(ctx context.Context, e entry, req api.NamePublish, earlier content) (_ entry, err error) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	err = l.locks.do(ctx, e.Name, func() error {
		if e, err = l.store.Get(e.Namespace, e.Name); err != nil || e.Value.answered(requestID(ctx)) {
			return err
		}
		p := publication{Leader: l, before: e, req: req, earlier: earlier, requestID: requestID(ctx)}
		if err = p.prepare(ctx); err == nil {
			e, err = l.update(ctx, e, "name_publish", p.apply)
		}
		return err
	})
	return e, err
}

// A publication is one attempt to change a name's target.
type publication struct {
	*Leader
	before    entry
	req       api.NamePublish
	earlier   content
	requestID string

	restored []api.Cid // claims of the name that a restore has brought back without its record
	complete bool
}

// prepare checks that the publication can succeed, and pins its target.
func (p *publication) prepare(ctx context.Context) (err error) {
	trial := p.before.Value
	trial.Holds, trial.Pending = slices.Clone(trial.Holds), slices.Clone(trial.Pending)
	if err := p.apply(&trial); err != nil {
		return err
	}
	if p.before.Value.Imported && p.before.Value.Path == "" {
		p.restored, err = p.claimsOf(p.before).permanent(ctx)
	}
	if err != nil {
		return err
	}
	if !pins(p.req.NameTarget) {
		p.complete = !p.willComplete(p.before, rootOf(p.req.Path)) || p.isComplete(ctx, p.req.Path)
		return nil
	}
	// Before the pin, so that a wrong path changes nothing. Not for others' content, which that would reveal.
	if isBelowRoot(p.req.Path) && p.willComplete(p.before, rootOf(p.req.Path)) {
		if err := p.checkPath(ctx, p.req.Path); api.CodeOf(err) == api.CodeInvalid {
			return err
		}
	}
	if err := p.reserve(ctx, p.before, rootOf(p.req.Path)); err != nil {
		return err
	}
	p.complete = p.isComplete(ctx, p.req.Path)
	return nil
}

func (p *publication) apply(r *record) error {
	switch {
	case r.answered(p.requestID):
		return errUnchanged
	case r.Removed:
		return errNoName(r.Label)
	case r.Sequence != p.before.Value.Sequence: // a deposed leader must not undo later publications
		return api.Errorf(api.CodeUnknownOutcome, "the name %s changed during the request; it is safe to retry", r.Label)
	case r.Path == "":
		if err := p.checkOwner(p.before, r); err != nil {
			return err
		}
	}
	r.Sequence = max(r.Sequence, p.earlier.sequence)
	if err := r.publish(p.req, p.now()); err != nil {
		return err
	}
	for _, c := range p.restored {
		r.hold(c, r.Expires)
	}
	if h := r.findHold(rootOf(p.earlier.path)); h != nil {
		h.Until = later(h.Until, time.Unix(0, p.earlier.expires).UTC())
	}
	if p.complete {
		r.completed(r.Path)
	}
	r.remember(p.requestID)
	return nil
}
