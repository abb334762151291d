package model

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// trashKinds are the steps that use a trash. With the feature, every namespace starts with one.
func trashKinds() []kind {
	hasEntry := func(r *run, s Step) bool { return r.exists(entriesOf(s.Namespace, s.Item)) }
	return []kind{
		{name: "set trash", feature: trash, weight: 1, routes: []string{"PATCH /namespaces/{name}"}, perform: (*run).setTrash,
			draw: func(g generator, s *Step) {
				s.Item, s.By, s.For = "", operator, oneOf(g.rng, 0, 30*time.Second, longTrash)
			}},
		{name: "trash restore", feature: trash, weight: 3, routes: []string{"POST /trash/restore"}, possible: hasEntry, perform: (*run).restoreEntries},
		{name: "trash purge", feature: trash, weight: 2, routes: []string{"DELETE /trash"}, possible: hasEntry, perform: (*run).purgeEntries},
	}
}

// longTrash outlasts a run.
const longTrash = 24 * time.Hour

func (r *run) setTrash(s Step) {
	r.insist(func(ctx context.Context) error {
		return ignore(r.admin("").UpdateNamespace(ctx, s.Namespace, api.NamespaceChange{TrashSeconds: new(uint64(s.For.Seconds()))}))
	})
	r.changeTrash(s.Namespace, s.For)
	r.result.Reached[stepPrefix+r.step.Kind]++
}

// changeTrash records a new setting, which also applies to the removals that are still to come.
func (m *promises) changeTrash(namespace string, keep time.Duration) {
	if m.trash[namespace] == keep {
		return
	}
	m.trash[namespace] = keep
	m.update(func(id claimID, c claim) bool { return id.namespace == namespace && c.replaced }, func(c *claim) { c.doubt, c.goneAt = true, time.Time{} })
	for _, id := range m.ids(func(id claimID, c claim) bool { return id.namespace == namespace && c.doubt }) {
		m.discard(id, m.claims[id], m.now(), true)
	}
}

func (r *run) selection(s Step) api.TrashSelection {
	return api.TrashSelection{TrashFilter: api.TrashFilter{IDs: []api.ClaimID{{Cid: r.pool[s.Item].cid()}}}}
}

func (r *run) restoreEntries(s Step) {
	var result api.TrashResult
	unsure, err := r.send(func(ctx context.Context) (err error) {
		result, err = r.rest(s).RestoreTrash(ctx, r.selection(s))
		return err
	})
	if r.notef("  %+v", result); result.Failed > 0 {
		r.answers.refusals = append(r.answers.refusals, "not restored")
	}
	r.expire(r.now())
	for _, id := range r.ids(entriesOf(s.Namespace, s.Item)) {
		entry := r.claims[id]
		certain := !entry.doubt && !entry.replaced
		switch restored := err == nil && result.Failed == 0 && !unsure; {
		case restored && certain:
			r.restoreEntry(id)
			r.result.Reached[stepPrefix+s.Kind]++
		case certain && !unsure && !r.denied[s.Item] && result.Pins == 0 && !isPinned(r, s):
			r.fail(Refused, id, "%s cannot be restored: %v %+v", id, err, result)
		case unsure || result.Pins > 0:
			r.maybe(func() { r.restoreEntry(id) })
		}
	}
}

// restoreEntry moves a claim out of the trash. It never shortens the life of a pin.
func (m *promises) restoreEntry(id claimID) {
	c := m.claims[id]
	delete(m.claims, id)
	m.mixForms(id, &c)
	c.until, c.goneAt, c.replaced = c.restored, time.Time{}, false
	if live, exists := m.claims[id.inTrash(false)]; exists {
		entry := c
		c = either(entry, live)
		c.doubt, c.direct, c.source, c.spare = entry.doubt, entry.direct, entry.source, min(entry.spare, c.survives)
	}
	m.put(id.inTrash(false), c)
}

func (r *run) purgeEntries(s Step) {
	r.write(func(ctx context.Context) error { return ignore(r.rest(s).PurgeTrash(ctx, r.selection(s))) }, func() {
		for _, id := range r.ids(entriesOf(s.Namespace, s.Item)) {
			switch c := r.claims[id]; {
			case s.By == program: // it lacks the scope
			case c.replaced: // it may enter the trash later
				c.doubt = true
				r.claims[id] = c
			default:
				r.drop(id)
			}
		}
	})
}
