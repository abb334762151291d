package naming

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/ipnskey"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// importLookup is how long an import searches for the key's newest record.
const importLookup = 5 * time.Second

// changeLabels runs a change to the labels of the caller's namespace, unless a record shows that the request has
// been executed.
func (l *Leader) changeLabels(ctx context.Context, change func() (entry, error)) (e entry, err error) {
	err = l.locks.do(ctx, caller.Of(ctx).In(), func() error {
		if err := l.Cluster.Barrier(ctx); err != nil {
			return err
		}
		if e, err = l.first(ctx, func(e entry) bool { return e.Value.answered(requestID(ctx)) }); errors.Is(err, api.ErrNotFound) {
			e, err = change()
		}
		return err
	})
	return e, err
}

func (l *Leader) newRecord(label, manager string) record {
	return record{Name: managed.Name{Label: label, Manager: manager, Created: l.now(), TTL: api.DefaultNameTTL, Lifetime: api.DefaultNameLifetime}}
}

func (l *Leader) create(ctx context.Context, req ops.Managed[string]) (api.OwnedName, error) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return api.OwnedName{}, err
	}
	e, err := l.changeLabels(ctx, func() (entry, error) {
		r := l.newRecord(req.Request, req.Manager)
		r.remember(requestID(ctx))
		return l.add(ctx, "name_create", key, r)
	})
	return view(e), err
}

// add stores a new name. It continues the record of a removed one with the same key.
func (l *Leader) add(ctx context.Context, action string, key crypto.PrivKey, r record) (entry, error) {
	name, nameErr := ipnskey.Name(key)
	secret, err := crypto.MarshalPrivateKey(key)
	if err = cmp.Or(nameErr, err, l.checkFree(ctx, r.Label, name)); err != nil {
		return entry{}, err
	}
	e := entry{Namespace: caller.Of(ctx).In(), Name: name, Value: r}
	switch old, err := l.store.Get(e.Namespace, name); {
	case errors.Is(err, api.ErrNotFound):
	case err != nil:
		return entry{}, err
	case !old.Value.Removed:
		return entry{}, api.Errorf(api.CodeConflict, "this key has the label %s already; use that, or rename it", old.Value.Label)
	default:
		e.Revision, e.Value.Sequence = old.Revision, max(r.Sequence, old.Value.Sequence)
		e.Value.ValidUntil, e.Value.Requests = old.Value.ValidUntil, old.Value.Requests
		for _, h := range old.Value.Holds {
			e.Value.hold(h.Cid, h.Until)
		}
	}
	if err := l.checkOwner(e, &e.Value); err != nil {
		return entry{}, err
	}
	if err = l.store.Audited(action).PutSecret(ctx, e, secret); l.wasStale(e, err) {
		return l.add(ctx, action, key, r)
	}
	return e, err
}

// wasStale reports whether a write of e failed because the record has changed since it was read. The renewer
// changes and deletes that of a removed name without a lock.
func (l *Leader) wasStale(e entry, failure error) bool {
	if !errors.Is(failure, api.ErrConflict) {
		return false
	}
	current, err := l.store.Get(e.Namespace, e.Name)
	return (err == nil || errors.Is(err, api.ErrNotFound)) && current.Revision != e.Revision
}

// checkFree fails if a name other than the given one has a label.
func (l *Leader) checkFree(ctx context.Context, label, name string) error {
	switch e, err := l.find(ctx, label); {
	case errors.Is(err, api.ErrNotFound) || e.Name == name:
		return nil
	case err != nil:
		return err
	}
	return api.Errorf(api.CodeConflict, "a name with the label %s already exists; choose another label", label)
}

// checkOwner fails if another namespace has e's key, and raises r's sequence to that of earlier owners. The first
// publication repeats it, so of two concurrent imports at most one ever signs (INV-NAME).
func (l *Leader) checkOwner(e entry, r *record) error {
	entries, err := l.Directory.entries(e.Name, true)
	for _, other := range entries {
		if other.Namespace != e.Namespace && !other.Value.Removed {
			return api.Errorf(api.CodeConflict, "another namespace has the key of %s; remove the name there first", e.Name)
		}
		r.Sequence = max(r.Sequence, other.Value.Sequence)
	}
	return err
}

func (l *Leader) importKey(ctx context.Context, managed ops.Managed[api.NameImport]) (api.OwnedName, error) {
	req := managed.Request
	key, err := ipnskey.Parse(req.Key)
	if err != nil {
		return api.OwnedName{}, err
	}
	name, err := ipnskey.Name(key)
	if err != nil {
		return api.OwnedName{}, err
	}
	waiting, err := l.ManagerOf(caller.Of(ctx).In(), name)
	if err != nil {
		return api.OwnedName{}, err
	}
	found := l.search(ctx, name, importLookup)
	first := api.NamePublish{NameTarget: req.NameTarget, Previous: api.NoPath}
	first.Path = cmp.Or(first.Path, found.path)
	first.NoPin = first.NoPin || waiting != "" // a manager pins its targets itself
	r := l.newRecord(req.Label, cmp.Or(managed.Manager, waiting))
	r.Imported = true
	r.Sequence, r.TTL, r.Lifetime = max(req.MinSequence, found.sequence), cmp.Or(req.TTL, found.ttl, r.TTL), cmp.Or(req.Lifetime, r.Lifetime)
	if req.TTL == 0 {
		r.TTL = r.signedTTL() // the record that was found may have had a longer lifetime
	}
	trial := r
	if err := cmp.Or(l.admit(ctx, name, &first), r.checkTimes(req.NameTarget), trial.advance(0, l.now())); err != nil {
		return api.OwnedName{}, err
	}
	e, err := l.changeLabels(ctx, func() (entry, error) { return l.addImported(ctx, name, key, r, first, found) })
	if err == nil {
		l.putBriefly(ctx, name)
	}
	return view(e), err
}

// addImported stores an imported name and publishes first, if that has a path. It completes an import that was
// interrupted, and undoes one whose target is refused.
func (l *Leader) addImported(ctx context.Context, name string, key crypto.PrivKey, r record, first api.NamePublish, found content) (entry, error) {
	e, err := l.find(ctx, r.Label)
	isNew := err != nil || e.Name != name
	if isNew {
		e, err = l.add(ctx, "name_import", key, r)
	} else if e.Value.Manager == "" && r.Manager != "" { // a feature takes over its key, which a user has restored
		e, err = l.update(ctx, e, "name_import", func(stored *record) error {
			stored.Manager = r.Manager
			return nil
		})
	}
	if err = cmp.Or(err, checkManager(e, r.Manager)); err != nil || e.Value.Path != "" || first.Path == "" {
		return e, err
	}
	found.sequence = r.Sequence
	published, err := l.commit(ctx, e, first, found)
	if isNew && isRefusal(err) {
		if failed := l.deleteKey(ctx, e, ""); failed != nil {
			err = api.Errorf(api.CodeUnknownOutcome, "the key was imported, but has no target; repeat the import: %w", err)
		}
	}
	return published, err
}

// isRefusal reports whether err means that a write has certainly not taken effect, and that a retry would not help.
func isRefusal(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeInvalid, api.CodeForbidden, api.CodeOverQuota, api.CodeNotEnoughPeers:
		return true
	}
	return false
}

func (l *Leader) rename(ctx context.Context, req ops.Managed[ops.NameRenaming]) (api.OwnedName, error) {
	e, err := l.changeLabels(ctx, func() (entry, error) {
		e, err := l.find(ctx, req.Request.Label)
		if err = cmp.Or(err, checkManager(e, req.Manager)); err != nil {
			return entry{}, err
		}
		return l.update(ctx, e, "name_rename", func(r *record) error {
			r.Label = req.Request.To
			r.remember(requestID(ctx))
			return l.checkFree(ctx, r.Label, e.Name)
		})
	})
	return view(e), err
}

func (l *Leader) remove(ctx context.Context, req ops.Managed[string]) error {
	_, err := l.changeLabels(ctx, func() (entry, error) {
		e, err := l.find(ctx, req.Request)
		if req.Manager != "" || !caller.Of(ctx).May(api.ScopeAdmin) {
			err = cmp.Or(err, checkManager(e, req.Manager))
		}
		if err != nil {
			return entry{}, err
		}
		return e, l.deleteKey(ctx, e, requestID(ctx))
	})
	return err
}

// deleteKey marks a name as removed. Its renewer then releases the targets and deletes the record.
func (l *Leader) deleteKey(ctx context.Context, of entry, request string) error {
	return l.locks.do(ctx, of.Name, func() error {
		for {
			e, err := l.store.Get(of.Namespace, of.Name)
			if err != nil || e.Value.Removed {
				return err
			}
			r := &e.Value
			r.Removed, r.Path, r.Complete, r.Pending, r.Pinned, r.LastError = true, "", "", nil, false, ""
			r.remember(request)
			if err := l.store.Audited("name_remove").PutSecret(ctx, e, state.Secret(noKey)); !errors.Is(err, api.ErrConflict) {
				return err
			}
		}
	})
}

// IsUnused reports whether a record is that of a removed name, or of one that a manager keeps. A manager has a
// record of its own for as long as it uses the name.
func IsUnused(stored state.Record) bool {
	var r record
	return stored.Kind == KindName && json.Unmarshal([]byte(stored.Value), &r) == nil && (r.Removed || r.Manager != "")
}
