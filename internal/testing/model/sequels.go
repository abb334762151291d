package model

import (
	"cmp"
	"slices"
)

// effect is what a step does to stored content.
type effect int

const (
	uploads effect = iota
	links
	releases
	converts
	collects
	damages
	mends
	saves
	revives
	checks
)

// effects lists the kinds of steps that have each effect. The others are drawn only by their weights.
var effects = map[effect][]string{
	uploads:  {"add", "sync", "upload by URL", "resumable upload", "ipfs add", "ipfs dag import"},
	links:    {"pin", "bulk", "request", "replace request", "publish", "files cp", "ipfs pin add", "ipfs pin update"},
	releases: {"unpin", "ipfs pin rm", "remove request", "files rm", "trash purge"},
	converts: {"convert"},
	collects: {"gc"},
	damages:  {"destroy peer", "destroy zone", "destroy holders", "lose disk", "rot", "rot holders"},
	mends:    {"replace peer", "leave"},
	saves:    {"export", "backup"},
	revives:  {"import", "restore", "trash restore"},
	checks:   {"audit"},
}

// sequels lists what tests the result of each effect. One that is listed twice is twice as likely.
var sequels = map[effect][]effect{
	uploads:  {damages, damages, damages, converts, saves, saves, links, collects, checks},
	links:    {damages, converts, saves, collects, checks},
	releases: {collects, uploads, revives, checks},
	converts: {collects, damages, releases, uploads, checks},
	collects: {damages, releases, revives, checks, links}, // the next GC then waits for no lease of an add
	damages:  {links, links, links, uploads, mends},
	mends:    {revives, revives, damages},
	saves:    {damages, damages, converts, releases},
	revives:  {collects, damages, checks},
	checks:   {damages, damages, uploads, saves},
}

// sequelsAfterLoss takes precedence until the cluster is seen to be repaired. What was promised meanwhile is soon
// checked, before another write hides its loss.
var sequelsAfterLoss = map[effect][]effect{
	uploads:  {checks, checks, checks, checks, damages},
	links:    {checks, checks, collects},
	releases: {checks},
	collects: {checks, damages},
	mends:    {revives, revives, revives, uploads},
}

// withEffect returns the kinds that have an effect.
func withEffect(all []kind, e effect) []kind {
	return slices.DeleteFunc(slices.Clone(all), func(k kind) bool { return !slices.Contains(effects[e], k.name) })
}

// sequelsOf returns the effects that test the result of a step.
func (m *promises) sequelsOf(last Step) []effect {
	for e, names := range effects {
		switch {
		case !slices.Contains(names, last.Kind):
		case e == damages && m.isLost(last.Item):
			return []effect{mends, mends, uploads}
		case e == releases && m.isFetching(last.Item):
			return []effect{collects}
		case m.losses > 0 && sequelsAfterLoss[e] != nil:
			return sequelsAfterLoss[e]
		default:
			return sequels[e]
		}
	}
	return nil
}

// isFetching reports whether a claim on the item may still need the blocks that the cluster has for others.
func (m *promises) isFetching(item string) bool {
	return m.exists(func(id claimID, c claim) bool { return id.item == item && !c.doubt && c.source == linked })
}

// removablePins returns the ordinary pins that are certain and unprotected, the oldest first.
func (m *promises) removablePins() []claimID {
	ids := m.ids(func(id claimID, c claim) bool { return id.key == "" && !id.trashed && !c.protected && !c.doubt })
	slices.SortStableFunc(ids, func(a, b claimID) int { return cmp.Compare(m.claims[a].serial, m.claims[b].serial) })
	return ids
}

// borrowedItems returns the items that have no claim, and whose blocks the cluster has for other items.
func (r *run) borrowedItems() []string {
	return slices.DeleteFunc(slices.Clone(r.Items), func(item string) bool {
		return !r.covers(item) || r.exists(func(id claimID, _ claim) bool { return id.item == item })
	})
}
