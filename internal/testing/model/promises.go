package model

import (
	"maps"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// promises is the model. Its rules are those of the manual, and share no code with the cluster's.
type promises struct {
	pool   pool
	claims map[claimID]claim
	trash  map[string]time.Duration // how long each namespace keeps what it unpins
	coded  map[string]bool          // the namespaces that have had a default erasure code
	denied map[string]bool          // items whose root block is denied
	// unpinned has the items whose blocks are on the peers because no GC has run since their unpin.
	unpinned map[string]bool
	losses   int // since the cluster was last seen to be repaired
	serial   int
	offset   time.Duration // Setup.ClockOffset
}

func newPromises(p pool, offset time.Duration) *promises {
	return &promises{pool: p, claims: map[claimID]claim{}, trash: map[string]time.Duration{}, coded: map[string]bool{},
		denied: map[string]bool{}, unpinned: map[string]bool{}, offset: offset}
}

// now returns the time on the wall clocks of the peers and their clients.
func (m *promises) now() time.Time { return time.Now().Add(m.offset) }

// ids returns the claims that match, in a fixed order.
func (m *promises) ids(match func(claimID, claim) bool) (ids []claimID) {
	for id, c := range m.claims {
		if match(id, c) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

func (m *promises) exists(match func(claimID, claim) bool) bool { return len(m.ids(match)) > 0 }

// pinsOf matches the claims that make an item appear in the pins of a namespace.
func pinsOf(namespace, item string) func(claimID, claim) bool {
	return func(id claimID, _ claim) bool {
		return id.namespace == namespace && id.item == item && !id.trashed && !id.is(byFiles)
	}
}

// entriesOf matches the entries of an item in the trash of a namespace.
func entriesOf(namespace, item string) func(claimID, claim) bool {
	return func(id claimID, _ claim) bool { return id.namespace == namespace && id.item == item && id.trashed }
}

func isStored(_ claimID, c claim) bool { return c.stored() }

// update changes the claims that match.
func (m *promises) update(match func(claimID, claim) bool, change func(*claim)) {
	for _, id := range m.ids(match) {
		c := m.claims[id]
		change(&c)
		m.claims[id] = c
	}
}

func everything(claimID, claim) bool { return true }

// maybe applies a change that may or may not have happened: only what holds either way stays promised.
func (m *promises) maybe(change func()) {
	before, unpinned := maps.Clone(m.claims), maps.Clone(m.unpinned)
	change()
	m.unpinned = unpinned
	for id, c := range m.claims {
		if _, existed := before[id]; !existed {
			c.doubt = true
			m.claims[id] = c
		}
	}
	for id, old := range before {
		c, exists := m.claims[id]
		if !exists {
			c, old.doubt = old, true
		}
		m.claims[id] = either(old, c)
	}
}

// expiryMargin allows for the precision of stored times, and for the duration of a request.
const expiryMargin = 2 * time.Second

// expire ends the promises whose time is up.
func (m *promises) expire(now time.Time) {
	expired := func(_ claimID, c claim) bool { return !c.until.IsZero() && now.Add(expiryMargin).After(c.until) }
	m.update(expired, func(c *claim) { c.doubt = true })
	for _, id := range m.ids(expired) {
		m.cancelReplacements(id, everything)
	}
}

// cover reports whether the cluster must have all the blocks, and how many losses they survive.
func (m *promises) cover(wanted []blocks.Block) (spare int, covered bool) {
	spare = maxPeers
	for _, b := range wanted {
		best := -1
		for id, c := range m.claims {
			if c.stored() && c.source != outside && hasBlock(m.pool[id.item].kept(c.direct), b.Cid()) {
				best = max(best, c.spare)
			}
		}
		for item := range m.unpinned {
			if hasBlock(m.pool[item].blocks, b.Cid()) {
				best = max(best, 0)
			}
		}
		spare = min(spare, best)
	}
	return spare, spare >= 0
}

func (m *promises) covers(item string) bool {
	_, covered := m.cover(m.pool[item].blocks)
	return covered
}

// link gives a claim the blocks that the cluster has for others, if it has them all.
func (m *promises) link(id claimID, c *claim) {
	c.source, c.spare = nowhere, 0
	if spare, covered := m.cover(m.pool[id.item].kept(c.direct)); covered {
		// A holder may already have blocks that have rotted unnoticed.
		c.source, c.spare = linked, min(spare, c.survives-m.losses)
	}
	if c.spare < 0 {
		c.source = nowhere
	}
}

func (m *promises) isLost(item string) bool {
	return m.exists(func(id claimID, c claim) bool { return id.item == item && c.lost })
}

// request is an acknowledged write of a claim.
type request struct {
	claimID
	want claim
	// merges says that the write changes only the options that it names, and never shortens a life.
	merges, namesCopies bool
	// amends says that it changes only the options that it names, and its expiry. bare says that it names none.
	amends, bare    bool
	mayUnpin, force bool
	stores          int  // complete copies that the cluster reported; 0 for a pin by CID
	peers           int  // that are running
	warned          bool // the answer says that something is not in effect
	offered         bool // a node outside the cluster has the item
	calm            bool // no fault or loss keeps the cluster from placing it as it likes
}

// write records a request. Whatever the cluster answered, a promise shrinks only if the caller had the right.
func (m *promises) write(r request, now time.Time) {
	c := r.want
	old, exists := m.claims[r.claimID]
	mayKeepLess := r.mayUnpin && (!old.protected || r.force)
	if exists {
		c = rewritten(old, r, mayKeepLess)
	}
	m.chooseForm(r, &c, mayKeepLess)
	m.link(r.claimID, &c)
	switch {
	case r.stores > 0:
		c.source, c.spare = complete, min(r.stores-1, c.survives)
	case old.source == outside && !r.offered && !r.merges && !r.amends: // the claim no longer names the origin
	case old.stored() && old.source >= c.source && (c.direct || !old.direct):
		c.source, c.spare = old.source, min(old.spare, c.survives)
	}
	if c.spare < 0 {
		c.source = nowhere
	}
	if r.offered && c.source == nowhere {
		c.source, c.spare = outside, 0
	}
	if r.stores == 0 && c.source != complete && m.isLost(r.item) && (m.losses > 0 || c.forms.width() > r.peers) {
		// A pin by CID replaces only the shards whose loss is known, and its own code needs its peers.
		c.source, c.lost = nowhere, true
	}
	c.zoned = r.calm && !r.warned && c.survives > 0 && !m.exists(func(id claimID, _ claim) bool { return id.item == r.item })
	m.serial++
	c.serial = m.serial
	if m.put(r.claimID, c); m.coded[r.namespace] && r.want.forms == 0 {
		m.allowForms(pinsOf(r.namespace, r.item), formNamed(string(defaultCode)))
	}
	old.takeForms(old.forms|c.forms, mayKeepLess) // an entry of the trash that it leaves may have either form
	switch {
	case !exists:
	case c.direct && !old.direct || !later(c.until, old.until).Equal(c.until):
		m.discard(r.claimID, old, now, true)
	case c.direct && old.loose || !later(c.goneAt, old.goneAt).Equal(c.goneAt): // it may have kept more than was promised
		old.doubt = true
		m.discard(r.claimID, old, now, true)
	}
}

// rewritten returns the options of a claim that is written again.
func rewritten(old claim, r request, mayKeepLess bool) claim {
	c := r.want
	c.mayProtect = old.mayProtect || old.protected && old.doubt
	keeps := r.merges || r.amends
	switch {
	case keeps && !r.namesCopies && old.doubt:
		c.copies, c.needs = min(c.copies, old.copies), old.needs
	case keeps && !r.namesCopies:
		c.copies, c.minimum, c.needs = old.copies, old.minimum, old.needs
	case !mayKeepLess && !old.doubt:
		c.copies, c.minimum, c.needs = max(c.copies, old.copies), max(c.minimum, old.minimum), max(c.needs, old.needs)
	case !mayKeepLess, keeps && c.minimum == 0:
		c.needs = max(c.needs, old.needs)
	}
	if r.amends && !(r.bare && r.force) && !old.doubt {
		c.protected = c.protected || old.protected
	}
	if r.merges || !mayKeepLess {
		c.loose, c.deepened = c.direct, c.direct && old.deepened
		c.goneAt = later(c.goneAt, old.goneAt)
		if r.merges && r.want.until.IsZero() {
			c.until = old.until
		}
		if !old.doubt {
			c.direct, c.protected, c.until = c.direct && old.direct, c.protected || old.protected, later(c.until, old.until)
		}
	}
	return c
}

// put stores a claim, with its effect on the namespace's other claims on the item.
func (m *promises) put(id claimID, c claim) {
	if c.forms == 0 {
		c.forms = m.keptForms(id)
	}
	m.claims[id] = c
	if id.trashed {
		return
	}
	if c.direct {
		m.cancelReplacements(id, func(_ claimID, old claim) bool { return !old.direct || old.loose })
	}
	m.update(entriesOf(id.namespace, id.item), func(entry *claim) { entry.replaced = true })
	if entry, trashed := m.claims[id.inTrash(true)]; trashed && c.survives < entry.survives && (entry.direct || !c.direct) {
		// The pin takes the place of the entry, with its own number of copies.
		entry.survives, entry.spare = c.survives, min(entry.spare, c.survives)
		m.claims[id.inTrash(true)] = entry
	}
	primary, exists := m.claims[claimID{namespace: id.namespace, item: id.item}]
	m.update(pinsOf(id.namespace, id.item), func(other *claim) {
		if other.inherits && exists && primary.copies < other.copies {
			other.copies, other.survives = primary.copies, min(other.survives, primary.copies-1)
			other.spare = min(other.spare, other.survives)
		}
	})
}

// unpin removes a claim, through the trash if there is one.
func (m *promises) unpin(id claimID, now time.Time) {
	c := m.claims[id]
	m.drop(id)
	if m.trash[id.namespace] == 0 { // it may have taken the place of an entry
		m.update(entriesOf(id.namespace, id.item), func(entry *claim) { entry.doubt = entry.doubt || entry.replaced })
	}
	m.discard(id, c, now, false)
}

// drop removes a claim, and leaves its blocks to the next GC.
func (m *promises) drop(id claimID) {
	if c := m.claims[id]; c.stored() && c.source == complete && !c.direct && m.losses == 0 && c.spare == c.survives {
		m.unpinned[id.item] = true
	}
	delete(m.claims, id)
	m.cancelReplacements(id, everything)
}

// discard promises that the trash keeps a claim. stays says that a pin of the item may keep it for now.
func (m *promises) discard(id claimID, c claim, now time.Time, stays bool) {
	keep := m.trash[id.namespace]
	if keep == 0 || !id.usesTrash() {
		return
	}
	c.restored, c.until, c.replaced, c.successor = c.until, earlier(c.until, now.Add(keep)), stays, claimID{}
	if c.goneAt = now.Add(keep + requestTimeout); stays {
		c.goneAt = time.Time{} // its time may begin later
	}
	c.doubt = c.doubt || m.denied[id.item] || c.source != complete && id.namespace != api.DefaultNamespace
	if old, exists := m.claims[id.inTrash(true)]; exists {
		c = mergeEntries(old, c)
	}
	m.claims[id.inTrash(true)] = c
}

// mergeEntries returns the one entry that stays of two.
func mergeEntries(old, next claim) claim {
	c := either(old, next)
	switch {
	case old.doubt && !next.doubt:
		c.direct, c.until, c.source, c.spare, c.replaced = next.direct, next.until, next.source, min(next.spare, c.survives), next.replaced
	case next.doubt || next.direct && !old.direct:
		c.direct, c.until, c.source, c.spare, c.replaced = old.direct, old.until, old.source, min(old.spare, c.survives), old.replaced
	default:
		c.direct, c.until, c.source, c.spare, c.replaced = next.direct, next.until, next.source, min(next.spare, c.survives), next.replaced
	}
	if next.doubt && !old.doubt && (old.direct || !next.direct) { // it may have replaced the old one
		c.until = earlier(old.until, next.until)
	}
	c.doubt = old.doubt && next.doubt
	return c
}

// replace has a claim removed once its successor is complete.
func (m *promises) replace(id, successor claimID, now time.Time) {
	c, exists := m.claims[id]
	if !exists || id == successor {
		return
	}
	m.discard(id, c, now, true)
	if m.trash[id.namespace] == 0 {
		m.update(entriesOf(id.namespace, id.item), func(entry *claim) { entry.doubt = entry.doubt || entry.replaced })
	}
	c.doubt, c.successor = true, successor
	m.claims[id] = c
}

// cancelReplacements lets the matching claims that wait for a successor stay, because it has ended or lost its depth
// before it may have had their copies. They also stay if it is pinned again. A replaced request goes with its successor.
func (m *promises) cancelReplacements(successor claimID, match func(claimID, claim) bool) {
	m.update(func(id claimID, c claim) bool { return c.successor == successor && !id.is(byRequest) && match(id, c) },
		func(c *claim) { c.successor = claimID{} })
}

// lose records that n peers, or their blocks, are gone. With zone, they were all the peers of one.
func (m *promises) lose(n int, zone bool) {
	m.losses += n
	clear(m.unpinned)
	m.update(everything, func(c *claim) {
		if c.spare -= n; zone && c.zoned {
			c.spare = max(c.spare, 0)
		}
		if c.zoned = false; c.spare < 0 {
			c.source, c.lost = nowhere, true
		}
	})
	// A tree is one pin, which cannot be completed without all its files.
	for _, lost := range m.ids(func(id claimID, c claim) bool { return id.is(byFiles) && !c.stored() }) {
		m.update(func(id claimID, _ claim) bool { return id.key == lost.key }, func(c *claim) { c.source = nowhere })
	}
}

// survives reports whether all stored content survives n more losses.
func (m *promises) survives(n int, zone bool) bool {
	return !m.exists(func(_ claimID, c claim) bool {
		return c.stored() && c.spare < n && !(zone && c.zoned)
	})
}

// allStored reports whether the cluster can complete every pin that it may have.
func (m *promises) allStored() bool {
	return !m.exists(func(_ claimID, c claim) bool { return c.mayLackBlocks() })
}

// mayLackBlocks reports whether the cluster may be unable to complete the pin of a claim.
func (c claim) mayLackBlocks() bool {
	return c.source == nowhere || c.deepened || c.doubt && c.source != complete
}

// markDenied records a deny rule. Removals that are still to come skip the trash, so an entry that a pin has
// replaced need not return.
func (m *promises) markDenied(item string) {
	m.denied[item] = true
	m.update(func(id claimID, c claim) bool { return id.item == item && c.replaced }, func(c *claim) { c.doubt = true })
}

// isDenied reports whether any of the blocks is denied.
func (m *promises) isDenied(content []blocks.Block) bool {
	for item := range m.denied {
		if hasBlock(content, m.pool[item].root.Cid()) {
			return true
		}
	}
	return false
}
