package model

import (
	"cmp"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// formNames lists the forms that steps ask for.
var formNames = []string{"whole", "shards", "2+1", "2+2", "3+1", "3+2", "4+2"}

// formSet has a bit for each of formNames. A claim has several if the model cannot know its form.
type formSet uint

const (
	whole formSet = 1 << iota
	sharded
)

// formNamed returns the set of one form, which is empty for "".
func formNamed(name string) formSet {
	if i := slices.Index(formNames, name); i >= 0 {
		return 1 << i
	}
	return 0
}

func (f formSet) names() []string {
	return slices.DeleteFunc(slices.Clone(formNames), func(name string) bool { return f&formNamed(name) == 0 })
}

func (f formSet) codes() formSet { return f &^ (whole | sharded) }

// weakerCodes returns the codes that have less parity than each of the forms.
func (f formSet) weakerCodes() (weaker formSet) {
	for _, code := range (^formSet(0)).codes().names() {
		if !slices.ContainsFunc(f.names(), func(name string) bool { return api.Erasure(name).Parity() <= api.Erasure(code).Parity() }) {
			weaker |= formNamed(code)
		}
	}
	return weaker
}

// width returns the peers that the widest code needs, or 0 without one.
func (f formSet) width() (peers int) {
	for _, name := range f.codes().names() {
		peers = max(peers, api.Erasure(name).Width())
	}
	return peers
}

// promised returns the failures that a claim survives in each form that it may have: the parity of a code or what
// its minimum gives, and otherwise what its copies give.
func (c claim) promised() int {
	least := maxPeers
	if c.forms&(whole|sharded) != 0 || c.direct {
		least = c.copies - 1
	}
	for _, name := range c.forms.codes().names() {
		least = min(least, max(api.Erasure(name).Parity(), c.minimum-1))
	}
	return least
}

// takeForms gives a claim other forms. Its safety shrinks only if the caller may keep less.
func (c *claim) takeForms(forms formSet, mayKeepLess bool) {
	before := c.survives
	if c.direct { // it has no form, but may get one when it becomes recursive
		forms |= c.forms
	}
	c.forms = forms
	if c.survives = c.promised(); !mayKeepLess {
		c.survives = max(c.survives, before)
	}
	c.spare = min(c.spare, c.survives)
}

// ownedBy matches the claims of a namespace on an item, with its trash.
func ownedBy(namespace, item string) func(claimID, claim) bool {
	return func(id claimID, _ claim) bool { return id.namespace == namespace && id.item == item && !id.is(byFiles) }
}

func (m *promises) formsOf(match func(claimID, claim) bool) (forms formSet) {
	for _, id := range m.ids(match) {
		forms |= m.claims[id].forms
	}
	return forms
}

// needsForm reports whether a claim certainly has a say in the form of its item.
func needsForm(id claimID, c claim) bool {
	return !c.doubt && !c.direct && !id.trashed && !id.is(byFiles)
}

// keptForms returns the forms of a claim whose request names none: that of its namespace's other claims on the item,
// or whole copies.
func (m *promises) keptForms(id claimID) formSet {
	own := ownedBy(id.namespace, id.item)
	if certain := m.formsOf(func(other claimID, c claim) bool { return own(other, c) && needsForm(other, c) }); certain != 0 {
		return certain
	}
	return whole | m.formsOf(own)
}

// setForms records that a namespace has named a form for all its claims on an item. Its trash may follow.
func (m *promises) setForms(namespace, item string, forms formSet, mayKeepLess bool) {
	m.update(pinsOf(namespace, item), func(c *claim) { c.takeForms(forms, mayKeepLess) })
	m.update(entriesOf(namespace, item), func(c *claim) { c.takeForms(c.forms|forms, mayKeepLess) })
}

// chooseForm gives a claim that is being written its form and the safety that follows from it.
func (m *promises) chooseForm(r request, c *claim, mayKeepLess bool) {
	old, exists := m.claims[r.claimID]
	named, kept := r.want.forms, m.keptForms(r.claimID)
	switch { // a request for shards keeps a code
	case named == sharded && kept == kept.codes():
		named = 0
	case named == sharded:
		named |= kept.codes()
	}
	if c.forms = cmp.Or(named, kept); c.direct {
		c.forms |= kept
	}
	protected := !r.force && m.exists(func(id claimID, c claim) bool {
		return pinsOf(r.namespace, r.item)(id, c) && (c.protected || c.mayProtect || id.is(byName))
	})
	declined := named != 0 && r.warned && protected
	if declined { // the namespace is told that its form has no effect
		c.forms |= kept &^ named.weakerCodes()
	}
	c.survives = c.promised()
	if unchanged := r.merges && !r.namesCopies && named == 0; exists && !old.doubt && (c.direct || !old.direct) && (unchanged || !mayKeepLess) {
		c.survives = max(c.survives, old.survives)
	}
	switch {
	case named == 0:
	case !mayKeepLess && m.exists(pinsOf(r.namespace, r.item)): // a form that keeps less has no effect
		c.forms |= kept
		m.allowForms(ownedBy(r.namespace, r.item), named)
	case declined:
		m.update(ownedBy(r.namespace, r.item), func(own *claim) { own.takeForms(own.forms|named, mayKeepLess) })
	default:
		m.setForms(r.namespace, r.item, named, mayKeepLess)
	}
}

// allowForms records that claims may have got one of the forms, without being less safe.
func (m *promises) allowForms(match func(claimID, claim) bool, forms formSet) {
	m.update(match, func(c *claim) { c.forms |= forms })
}

// mixForms prepares a claim that returns from the trash or from saved state. It may have its old form, or the one that
// its namespace has chosen since. The namespace's other claims may get the old one.
func (m *promises) mixForms(id claimID, c *claim) {
	own := ownedBy(id.namespace, id.item)
	if since := m.formsOf(own); since&^c.forms != 0 {
		c.forms |= since
		if id.trashed || id.is(byName) || id.is(byFollow) { // an import gives a pin no weaker form than it saved
			c.survives = min(c.survives, c.promised())
			c.spare = min(c.spare, c.survives)
		}
	}
	m.allowForms(own, c.forms)
}

// convert records a conversion. It changes the claims of other namespaces only if an administrator asks for shards
// or a code, and never makes those less safe. They may keep a code of their own.
func (m *promises) convert(s Step) {
	forms := formNamed(s.Form)
	if c, exists := m.claims[s.id()]; exists && s.code() != "" && !c.direct {
		c.copies = min(c.copies, s.code().Copies())
		m.claims[s.id()] = c
	}
	own := m.claims[s.id()]
	m.setForms(s.Namespace, s.Item, forms, !own.protected || !needsForm(s.id(), own))
	if s.By == operator && forms != whole {
		m.update(func(id claimID, _ claim) bool {
			return id.item == s.Item && id.namespace != s.Namespace && !id.is(byFiles)
		},
			func(c *claim) { c.takeForms(forms|c.forms.codes(), false) })
	}
	// A follow may pin a removed version again only after the conversion, and so may a name after a takedown.
	m.allowForms(func(id claimID, c claim) bool {
		return id.item == s.Item && c.doubt && (id.is(byFollow) || id.is(byName) && c.source == nowhere)
	}, whole)
}

// lacksPeersFor reports whether one of the forms is a code that a loss may have left without its peers. Only a drain
// narrows a code.
func (r *run) lacksPeersFor(forms formSet) bool { return r.lostPeer && forms.width() > len(r.live) }

// mayHaveForm reports whether the claims on an item explain the form that it has at rest. A form leaves with its
// claims. Shards serve a claim for whole copies, and stripes too while they have a spare peer. A code changes only
// for too few peers, a higher minimum, or a claim with another form.
func (r *run) mayHaveForm(item, form string) bool {
	var may, must formSet
	changes := false
	for id, c := range r.claims {
		if id.item != item || id.is(byFiles) || c.direct && !c.loose && !c.deepened {
			continue
		}
		if may |= c.forms; needsForm(id, c) && len(c.forms.names()) == 1 {
			must |= c.forms
		}
		changes = changes || c.needs > defaultCopies
	}
	changes = may.width() > 0 && (changes || may.width() > len(r.live) || len(may.names()) > 1)
	switch form {
	case "whole":
		return may&whole != 0 || r.lacksPeersFor(may)
	case "shards":
		return may&sharded != 0 || changes
	}
	hasSpare := api.Erasure(form).Width() < len(r.live)
	return must&sharded == 0 && (must&whole == 0 || hasSpare) && (may&formNamed(form) != 0 || changes)
}
