package follow

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// countWait is how long a response waits for a slow holder. After that its copy is not counted.
const countWait = time.Second

// awaitedCopies names the version whose copies a follow waits for, if any, and the one that it is to replace, if any.
type awaitedCopies struct{ next, old api.Claim }

// awaitedBy returns the target of a follow if that is incomplete, and otherwise its oldest replacement.
func awaitedBy(f api.Follow, versions []version) awaitedCopies {
	switch {
	case f.Pinset || f.State == api.FollowRemoving || len(versions) == 0 || versions[0].Cid != f.Target:
		return awaitedCopies{}
	case !versions[0].complete() || f.Refetching:
		return awaitedCopies{next: versions[0].claim}
	case len(versions) <= f.Keep:
		return awaitedCopies{}
	}
	old := versions[len(versions)-1].claim
	next := slices.IndexFunc(versions, func(v version) bool { return v.claim.ID == old.ReplacedBy })
	return awaitedCopies{next: versions[max(next, 0)].claim, old: old} // there is no mark below api.FallbackSince
}

// countCopies sets Waiting in each follow whose element of awaited has too few copies. It asks the holders once
// for all of them.
func (d *Deps) countCopies(ctx context.Context, follows []api.Follow, awaited []awaitedCopies) error {
	var cids []api.Cid
	for _, one := range awaited {
		cids = append(cids, one.next.ID.Cid, one.old.ID.Cid)
	}
	if cids = slices.DeleteFunc(cids, func(c api.Cid) bool { return !c.Defined() }); len(cids) == 0 {
		return nil
	}
	updates, err := d.Watcher.FreshUntil(ctx, func(u watch.Update) bool { return time.Since(u.Asked) >= countWait }, cids...)
	if err != nil {
		return err
	}
	fresh := map[api.Cid]watch.Update{}
	for i, u := range updates {
		fresh[cids[i]] = u
	}
	for i, one := range awaited {
		if !one.next.ID.Defined() {
			continue
		}
		have := d.summarize(one.next, fresh[one.next.ID.Cid])
		wait := api.FollowWait{Cid: one.next.ID.Cid, Copies: have.Complete, Needed: have.Needed(), Replaces: one.old.ID.Cid}
		switch {
		case wait.Replaces.Defined():
			wait.Needed = have.NeededToReplace(d.summarize(one.old, fresh[wait.Replaces]))
		case follows[i].Refetching:
			wait.Needed = 1
		case have.Pin.IsEverywhere():
			wait.Needed = max(wait.Needed, have.Total()-have.Unreachable)
		}
		if wait.Copies < wait.Needed {
			follows[i].Waiting = &wait
		}
	}
	return nil
}
