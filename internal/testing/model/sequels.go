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
	checks
)

// effects lists the kinds of steps that have each effect. The others are drawn only by their weights.
var effects = map[effect][]string{
	keeps: {"add", "pin", "bulk", "request", "replace request", "sync", "publish", "files cp", "upload by URL", "resumable upload",
		"ipfs add", "ipfs dag import", "ipfs pin add", "ipfs pin update"},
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
	keeps:    {damages, damages, damages, converts, saves, saves, collects, checks},
	releases: {collects, keeps, revives, checks},
	converts: {collects, damages, releases, keeps, checks},
	collects: {damages, releases, revives, checks},
	damages:  {keeps, keeps, keeps, mends, revives},
	mends:    {revives, revives, damages},
	saves:    {damages, damages, converts, releases},
	revives:  {collects, damages, checks},
	checks:   {damages, damages, keeps, saves},
}

// sequelsAfterLoss takes precedence until the cluster is seen to be repaired. What was promised meanwhile is soon
// checked, before another write hides its loss.
var sequelsAfterLoss = map[effect][]effect{
	keeps:    {checks, checks, checks, collects, damages},
	releases: {checks},
	collects: {checks, damages},
}

// withEffect returns the kinds that have an effect.
func withEffect(all []kind, e effect) []kind {
	return slices.DeleteFunc(slices.Clone(all), func(k kind) bool { return !slices.Contains(effects[e], k.name) })
}

// sequelsOf returns the effects that test the result of a kind of step.
func (m *promises) sequelsOf(name string) []effect {
	for e, names := range effects {
		switch {
		case !slices.Contains(names, name):
		case m.losses > 0 && sequelsAfterLoss[e] != nil:
			return sequelsAfterLoss[e]
		default:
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
