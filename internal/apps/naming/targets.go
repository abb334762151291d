package naming

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	stored "github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// pathTimeout bounds the lookup of a path in content that the cluster has.
const pathTimeout = 5 * time.Second

// hasCopy reports whether all of a pin is stored, and no quota can take it away again.
func (d Deps) hasCopy(u watch.Update) bool {
	if !u.Pin.Mode.Covers(api.ModeRecursive) || !u.Copies().HasCopy() {
		return false
	}
	if !u.Pin.Claimed || u.Pin.MaxSize == 0 {
		return true
	}
	claims, _ := d.Pinset.ClaimsOn(u.Pin.Cid.Cid) // after an error the next update decides
	return slices.ContainsFunc(claims, func(claim api.Claim) bool {
		return claim.Options.Mode.Covers(api.ModeRecursive) && !claim.AwaitsQuota()
	})
}

func isBelowRoot(target api.Path) bool { return path.Dir(string(target)) != "/ipfs" }

// willComplete reports whether a name's namespace pins all of root, which may be undefined. Gateways wait only for
// such a target; nothing tells when another is complete.
func (d Deps) willComplete(e entry, root api.Cid) bool {
	if !root.Defined() {
		return false
	}
	claims, err := d.Pinset.ClaimsOf(e.Namespace, root.Cid)
	return err != nil || slices.ContainsFunc(claims, func(claim api.Claim) bool { return claim.Options.Mode.Covers(api.ModeRecursive) })
}

// isComplete reports whether a target is known to have a copy. Otherwise the renewer finds out, or reports why not.
func (d Deps) isComplete(ctx context.Context, target api.Path) bool {
	bounded, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	updates, _ := d.Watcher.FreshUntil(bounded, d.hasCopy, rootOf(target))
	return slices.ContainsFunc(updates, d.hasCopy) && d.checkPath(ctx, target) == nil
}

// checkPath looks up a target in the blocks that the cluster has. Errors: invalid if it does not exist; others are temporary.
func (d Deps) checkPath(ctx context.Context, target api.Path) error {
	ctx, cancel := context.WithTimeout(ctx, pathTimeout)
	defer cancel()
	var missing error
	reached := rootOf(target)
	for at := target; isBelowRoot(at); at = api.Path(path.Dir(string(at))) {
		entry, err := d.Content.Stat(ctx, at)
		if err == nil {
			reached = entry.Cid
			break
		}
		switch missing = errNoPath(target, err); {
		case errors.Is(err, stored.ErrNoEntry):
			return missing
		case api.CodeOf(err) == api.CodeInvalid: // a parent is no directory
		default:
			return fmt.Errorf("cannot look up the target %s: %s", target, err.Error()) // without its code: not_found would mean the name
		}
	}
	if reached.Type() != cid.DagProtobuf && reached.Type() != cid.Raw {
		return nil // only a gateway follows paths in other formats
	}
	return missing
}

func errNoPath(target api.Path, cause error) error {
	return api.Errorf(api.CodeInvalid, "the target %s does not exist: %s; publish a path that 'cluster-ctl ls' shows", target, cause.Error())
}

// newestComplete returns the newest pending target that exists in one of the complete roots, or "". The error is
// about the current target.
func (d Deps) newestComplete(ctx context.Context, e entry, roots map[api.Cid]bool) (_ api.Path, failure error) {
	r := &e.Value
	if len(r.Pending) > 0 && !r.Pinned && !d.willComplete(e, rootOf(r.Path)) { // its pin has been removed
		return r.Path, nil
	}
	for _, target := range slices.Backward(r.Pending) {
		if !roots[rootOf(target)] {
			continue
		}
		switch err := d.checkPath(ctx, target); {
		case err == nil:
			return target, failure
		case target == r.Path:
			failure = err
		}
	}
	return "", failure
}
