package deciding

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// A write that replaces a claim calls admitOverwrite and then planOverwrite.

// admitOverwrite applies reduction.Admit to options. Factors that it keeps are not the cluster's defaults,
// unless they were before. Tags that could cost a copy are refused, and new defaults are then not applied.
func (c *Decider) admitOverwrite(by api.Caller, force bool, current api.Pin, options *api.PinOptions, open *api.Inherited) error {
	asked := *options
	err := reduction.Admit(by, force, current, options)
	if reduction.FewerCopies(&asked, options) {
		open.Replication = current.Inherited.Still(current.PinOptions, *options).Replication
	}
	if err != nil || current.Revision == 0 || reduction.Permitted(by, force, current.Protect) || !c.tagsCostACopy(current, options) {
		return err
	}
	if !open.Require && !slices.Equal(options.Require, current.Require) || !open.Avoid && !slices.Equal(options.Avoid, current.Avoid) {
		code := api.CodeForbidden
		if current.Protect {
			code = api.CodeProtected
		}
		return api.Errorf(code, "these require and avoid tags could leave %s fewer copies; "+
			"that needs the scope unpin, and 'cluster-ctl pin add --force' if the pin is protected", current.Cid)
	}
	options.Require, options.Avoid = current.Require, current.Avoid
	open.Require, open.Avoid = current.Inherited.Require, current.Inherited.Avoid
	return nil
}

// tagsCostACopy reports whether the require and avoid tags of options may leave a pin fewer copies. That cannot be
// ruled out while a holder is lost.
func (c *Decider) tagsCostACopy(current api.Pin, options *api.PinOptions) bool {
	if len(options.Require)+len(options.Avoid) == 0 || slices.Equal(current.Require, options.Require) && slices.Equal(current.Avoid, options.Avoid) {
		return false
	}
	next := current
	next.PinOptions = *options
	candidates, _ := c.Look(nil)
	return c.harms(current, current, next) ||
		slices.ContainsFunc(candidates, func(p allocator.Candidate) bool { return !p.Live && slices.Contains(current.Allocations, p.ID) })
}

// mayRecode reports whether the caller of a request may give the claims of its namespace the code that it names, if any.
func mayRecode(req *api.PinRequest, set *claims.Set) bool {
	return req.Options.Erasure == "" || reduction.AdmitCode(req.By, req.Force, set.Recursive(req.By.In()), req.Options.Erasure) == nil
}

// overwrite is what storing a claim changes in the trash of its namespace.
type overwrite struct {
	superseded  api.Claim // the entry that the claim makes needless; zero if there is none
	put, remove []api.Claim
	noQuota     bool // the claim only keeps less, which no quota refuses
}

// planOverwrite sends the claim that next replaces to the trash, unless next keeps all that its entry would
// (INV-TRASH). It returns r.set without the entry that next supersedes.
func (c *Decider) planOverwrite(ctx context.Context, r removal, next api.Claim) (overwrite, claims.Set, error) {
	if old, exists := r.set.Find(next.Namespace, next.ID.Key); exists && c.leavesEntry(old, next, r.now) {
		r.claims = []api.Claim{old}
		if entries, err := c.trashEntries(ctx, r); err != nil || len(entries) > 0 {
			return overwrite{put: entries, remove: r.set.Crowded(entries), noQuota: old.Options.Mode.Covers(next.Options.Mode)}, r.set, err
		}
	}
	if entry, rest, ok := r.set.Superseded(next); ok {
		return overwrite{superseded: entry, remove: []api.Claim{entry}}, rest, nil
	}
	return overwrite{}, r.set, nil
}

// command returns the command that stores put together with the changes to the trash. The entries come first,
// because the last Put is the subject of a command. All claims of its namespace get its form.
func (o overwrite) command(set claims.Set, put []api.Claim, members func() []peer.ID, now time.Time) state.ClaimCommand {
	if len(o.put) > 0 {
		put = slices.Concat(o.put, put)
	}
	subject := &put[len(put)-1]
	cmd := set.Change(set.InForm(subject.Namespace, subject.Form, put, o.remove), o.remove, members, now)
	cmd.NoQuota = o.noQuota
	return cmd
}

// leavesEntry reports whether next keeps less than the trash would after an unpin of old.
func (c *Decider) leavesEntry(old, next api.Claim, now time.Time) bool {
	retention := c.retention(old.Namespace)
	return retention > 0 && claims.Restorable(old, false) &&
		!claims.Covers(next, trash.Hide(old, now, now.Add(retention).Truncate(time.Second), ""))
}
