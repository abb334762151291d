package model

import (
	"cmp"
	"slices"
)

// effect is what a step does to stored content.
type effect int

const (
	keeps effect = iota
	releases
	converts
	collects
	damages
	mends
	saves
	revives
)

// effects lists the kinds of steps that have each effect. The others are drawn only by their weights.
var effects = map[effect][]string{
	keeps: {"add", "pin", "bulk", "request", "replace request", "sync", "publish", "files cp", "upload by URL", "resumable upload",
		"ipfs add", "ipfs dag import", "ipfs pin add", "ipfs pin update"},
	releases: {"unpin", "ipfs pin rm", "remove request", "files rm", "trash purge"},
	converts: {"convert"},
	collects: {"gc"},
	damages:  {"destroy peer", "destroy zone", "destroy holders", "lose disk", "rot", "rot holders"},
	mends:    {"replace peer", "leave", "audit"},
	saves:    {"export", "backup"},
	revives:  {"import", "restore", "trash restore"},
}

// sequels lists what tests the result of each effect. One that is listed twice is twice as likely.
var sequels = map[effect][]effect{
	keeps:    {damages, damages, collects, converts, saves, releases},
	releases: {collects, collects, keeps, revives},
	converts: {collects, damages, releases, keeps},
	collects: {damages, releases, revives},
	damages:  {keeps, keeps, keeps, mends, mends, revives},
	mends:    {revives, revives, damages},
	saves:    {damages, damages, converts, releases},
	revives:  {collects, damages, releases},
}

// withEffect returns the kinds that have an effect.
func withEffect(all []kind, e effect) []kind {
	return slices.DeleteFunc(slices.Clone(all), func(k kind) bool { return !slices.Contains(effects[e], k.name) })
}

// sequelsOf returns the effects that test the result of a kind of step.
func sequelsOf(name string) []effect {
	for e, names := range effects {
		if slices.Contains(names, name) {
			return sequels[e]
		}
	}
	return nil
}

// removablePins returns the ordinary pins that any unpin removes, the oldest first.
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
