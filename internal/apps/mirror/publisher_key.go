package mirror

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Manager is the api.OwnedName.Manager of the names of publications.
const Manager = "pinset"

// OwnedNames stores keys, and signs and renews their records, as Manager and for the caller in the context.
// Below api.AdministrationSince, its writes fail with unsupported.
type OwnedNames interface {
	Get(ctx context.Context, label string) (api.OwnedName, error)
	List(ctx context.Context) ([]api.OwnedName, error)
	Create(ctx context.Context, label string) (api.OwnedName, error)
	Import(ctx context.Context, request api.NameImport) (api.OwnedName, error)
	Publish(ctx context.Context, request api.NamePublish) (api.OwnedName, error)
	Remove(ctx context.Context, label string) error
	PrivateKey(ctx context.Context, label string) (crypto.PrivKey, error)
}

// ManagerOf returns Manager if name is that of the namespace's publication, and otherwise "".
func (p *Publisher) ManagerOf(namespace, name string) (string, error) {
	publication, _, err := p.load(namespace)
	if err != nil || publication.Name != name {
		return "", err
	}
	return Manager, nil
}

// newLabel returns a label that no user has taken.
func newLabel() string { return Manager + "-" + strings.ToLower(rand.Text()[:8]) }

func (p *Publisher) managedNames(ctx context.Context) ([]api.OwnedName, error) {
	names, err := p.owned.List(ctx)
	return slices.DeleteFunc(names, func(name api.OwnedName) bool { return name.Manager != Manager }), err
}

// chooseName returns the name of a new publication: that of the namespace's last one, or else one with a
// random key. A cluster that cannot store keys uses the derived name.
func (p *Publisher) chooseName(ctx context.Context, derived string) (string, error) {
	kept, err := p.managedNames(ctx)
	if err != nil {
		return "", err
	}
	if len(kept) > 0 {
		return kept[0].Name, nil
	}
	if used, err := p.endedAsClaim(ctx); used || err != nil {
		return derived, err
	}
	created, err := p.owned.Create(ctx, newLabel())
	if api.CodeOf(err) == api.CodeUnsupported {
		return derived, nil
	}
	return created.Name, err
}

// endedAsClaim reports whether the last publication of the caller's namespace ended while its record was a claim,
// and so had the derived name. Only the audit log has a trace of it. An IPNS record would prove nothing, because
// anyone who has had a join token can sign one.
func (p *Publisher) endedAsClaim(ctx context.Context) (ended bool, _ error) {
	namespace := caller.Of(ctx).In()
	claim := Kind.ClaimID(namespace, recordName)
	for record, err := range p.Pinset.Audit(ctx, api.AuditQuery{Namespace: namespace}) {
		switch {
		case err != nil:
			return false, fmt.Errorf("look for an earlier publication in the audit log: %w", err)
		case record.Cid == claim.Cid && record.Detail == claim.Key:
			ended = record.Action == "unpin"
		case record.Action == Kind.Name+"_put", record.Action == Kind.Name+"_import", record.Action == "namespace_remove":
			ended = false
		}
	}
	return ended, nil
}

// removeNames deletes the keys of names, except that of keep.
func (p *Publisher) removeNames(ctx context.Context, names []api.OwnedName, keep string) error {
	for _, name := range names {
		if name.Name == keep {
			continue
		}
		if err := p.owned.Remove(ctx, name.Name); err != nil && !errors.Is(err, api.ErrNotFound) {
			return fmt.Errorf("remove the unused name %s: %w", name.Label, err)
		}
	}
	return nil
}

// current returns the publication of the caller's namespace and the names of Manager there. Those include
// any that an interrupted or concurrent request has left.
func (p *Publisher) current(ctx context.Context) (publication api.Publication, names []api.OwnedName, err error) {
	by, err := caller.Require(ctx)
	if err == nil {
		err = p.Cluster.Barrier(ctx)
	}
	if err != nil {
		return publication, nil, err
	}
	publication, revision, err := p.load(by.In())
	if err != nil || revision == 0 {
		return publication, nil, cmp.Or(err, errNotPublished(by.In()))
	}
	names, err = p.managedNames(ctx)
	return publication, names, err
}

// Rekey moves the publication of the caller's namespace to a new name with a random key. It keeps the index.
func (p *Publisher) Rekey(ctx context.Context) (api.Publication, error) {
	before, old, err := p.current(ctx)
	if err != nil {
		return api.Publication{}, err
	}
	created, err := p.owned.Create(ctx, newLabel())
	if err != nil {
		return api.Publication{}, err
	}
	after, err := p.records.Audited("publication_rekey").Update(ctx, before.Namespace, recordName, func(stored *api.Publication) error {
		if stored.Name != before.Name && stored.Name != created.Name {
			return api.Errorf(api.CodeInvalid, "another request has just moved the publication to %s; use that name", stored.Name)
		}
		stored.Name, stored.RandomKey, stored.LastError = created.Name, true, ""
		return nil
	})
	if err != nil {
		return api.Publication{}, err
	}
	if err := p.removeNames(ctx, old, after.Name); err != nil {
		return after, fmt.Errorf("the pinset is now published as %s; finish with 'cluster-ctl name rm': %w", after.Name, err)
	}
	return after, nil
}

// announce points the publication's name to its stored root.
func (w *worker) announce(ctx context.Context) error {
	publication, revision, err := w.load(w.namespace)
	if err != nil || revision == 0 {
		return err
	}
	name, err := w.owned.Get(ctx, publication.Name)
	switch {
	case errors.Is(err, api.ErrNotFound):
		return w.announceDerived(ctx, publication)
	case err == nil && name.Manager != Manager: // the key was imported before the publication was restored
		var key crypto.PrivKey
		if key, err = w.owned.PrivateKey(ctx, name.Name); err == nil {
			name, err = w.manage(ctx, name.Label, key, publication)
		}
	}
	if err != nil {
		return err
	}
	return w.announceOwned(ctx, name)
}

// announceDerived handles a publication whose key is not stored. If that is the derived key, it becomes an
// owned name as soon as the cluster accepts it.
func (w *worker) announceDerived(ctx context.Context, publication api.Publication) error {
	key, derived, err := w.key(w.namespace)
	if err != nil {
		return err
	}
	if derived != publication.Name {
		return fmt.Errorf("the cluster lacks the key of %s, which is in no export; add it with 'cluster-ctl backup restore --identity' or 'name import', "+
			"or move to a new name with 'cluster-ctl pinset rekey' or by publishing again after 'pinset unpublish'", publication.Name)
	}
	if now := time.Now(); !now.Before(w.importAt) {
		w.importAt = now.Add(retryInterval)
		name, err := w.manage(ctx, newLabel(), key, publication)
		if err == nil {
			return w.announceOwned(ctx, name)
		}
		// Only a definite refusal shows that the name has no second signer.
		if !slices.Contains([]api.Code{api.CodeUnsupported, api.CodeOverQuota, api.CodeConflict}, api.CodeOf(err)) {
			return err
		}
	}
	return w.sign(ctx, key, publication)
}

// manage makes a key an owned name of Manager.
func (w *worker) manage(ctx context.Context, label string, key crypto.PrivKey, publication api.Publication) (api.OwnedName, error) {
	data, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		return api.OwnedName{}, err
	}
	return w.owned.Import(ctx, api.NameImport{Label: label, Key: data, NameTarget: targetOf(publication), MinSequence: publication.Sequence})
}

// targetOf describes a publication's record. The publisher pins the indexes itself.
func targetOf(publication api.Publication) api.NameTarget {
	target := api.NameTarget{TTL: recordTTL, Lifetime: recordLifetime, NoPin: true}
	if publication.Root.Defined() {
		target.Path = api.Path("/ipfs/" + publication.Root.String())
	}
	return target
}

// announceOwned updates an owned name. It reads the root after the name, so the compare-and-swap keeps a
// deposed leader from publishing an earlier one.
func (w *worker) announceOwned(ctx context.Context, name api.OwnedName) error {
	publication, _, err := w.load(w.namespace)
	if err != nil || publication.Name != name.Name || !publication.Root.Defined() {
		return err
	}
	if target := targetOf(publication); name.Path != target.Path || name.Pinned || name.LifetimeSeconds != int64(recordLifetime.Seconds()) {
		name, err = w.owned.Publish(ctx, api.NamePublish{Label: name.Name, NameTarget: target, Previous: cmp.Or(name.Path, api.NoPath)})
		if err != nil {
			return fmt.Errorf("publish the IPNS record: %w", err)
		}
	}
	w.announced = publication.Root
	_, err = w.change(ctx, func(p *api.Publication) { p.Sequence = max(p.Sequence, name.Sequence) })
	return err
}

// maxNamedInAlert limits the namespaces that an alert lists.
const maxNamedInAlert = 5

// Conditions returns an alert while a pinset is published with a derived key.
func (p *Publisher) Conditions() []api.Condition {
	entries, _ := p.records.List(caller.Self(context.Background()), api.AllNamespaces) // Lead reports a failure
	var derived alerts.Failures
	for _, entry := range entries {
		if !entry.Value.RandomKey {
			derived.Add(entry.Value.Name, entry.Namespace, time.Time{})
		}
	}
	return derived.Raise(api.AlertDerivedKey, "", "anyone who has had a join token can publish another pinset as "+derived.List(maxNamedInAlert))
}
