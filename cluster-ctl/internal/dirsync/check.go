package dirsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ErrWouldFail marks the error of a dry run whose Result is complete.
var ErrWouldFail = errors.New("the sync would fail")

// begin finds the mistakes that should not wait for the scan.
func (r *run) begin(ctx context.Context) error {
	pins, err := fromCurrentPeer(func() ([]api.SyncVersion, error) { return r.cluster.SyncVersions(ctx, r.Params.Name) })
	if err != nil {
		return err
	}
	if len(pins) > 0 && !pins[0].Part {
		if r.result.Previous = pins[0].Cid; r.Saved.unknownRules {
			r.Saved.unknownAt = pins[0].Created
		}
	}
	r.warn(r.Saved.Warning)
	name, err := r.ownedName(ctx)
	if err != nil {
		return err
	}
	r.result.Published, r.namePins = name.Name, r.Publish != "" && name.PinsTargets()
	r.published = name.Path
	if err := r.checkRulesOfTarget(ctx, pins); err != nil {
		return err
	}
	if r.namePins && (r.Params.ExpireIn > 0 || !r.Params.ExpireAt.IsZero()) {
		r.warn(fmt.Sprintf("the name %s keeps what it publishes after the version has expired, until it points elsewhere or is removed", r.Publish))
	}
	check, err := fromCurrentPeer(func() (api.SyncCheck, error) { return r.cluster.SyncCheck(ctx, r.pin(), api.Cid{}, 0) })
	if err == nil {
		r.newOptions, r.scopes = !check.SameOptions, check.Scopes
		if r.checkScopes(pins, r.result.Previous) != nil { // even if no file has changed
			err = r.checkScopes(pins, api.Cid{})
		}
	}
	return r.refuse(err)
}

// admit checks the tree before anything is sent, and returns the pins of the name.
func (r *run) admit(ctx context.Context) ([]api.SyncVersion, error) {
	pins, err := r.cluster.SyncVersions(ctx, r.Params.Name)
	if err == nil {
		r.doubt, err = r.checkSource(ctx, pins)
	}
	if err == nil {
		err = cmp.Or(r.checkRedirects(), r.checkUnknownRules(ctx))
	}
	if err == nil {
		r.marked, err = r.holdsBack(ctx, pins)
	}
	if err == nil && r.marked {
		r.larger, err = r.findLarger(ctx, pins)
	}
	if err == nil && r.refusal == nil {
		err = r.refuse(r.checkScopes(pins, r.result.Cid))
	}
	return pins, err
}

// refuse returns err, unless a dry run reports it after its result.
func (r *run) refuse(err error) error {
	if r.DryRun && api.CodeOf(err) == api.CodeForbidden {
		r.refusal, err = err, nil
	}
	return err
}

// fromCurrentPeer repeats a request until it reaches a peer whose release has sync.
func fromCurrentPeer[T []api.SyncVersion | api.SyncCheck | api.SyncOptions](request func() (T, error)) (T, error) {
	out, err := request()
	for i := 1; i < maxFailures && mayBeOlderPeer(err); i++ {
		out, err = request()
	}
	if api.CodeOf(err) == api.CodeUnsupported {
		err = fmt.Errorf("%w; until then, 'cluster-ctl add -r' gives the same CID", err)
	}
	return out, err
}

// checkScopes names all scopes that finish would lack after the upload of a version. An undefined CID stands for a new one.
func (r *run) checkScopes(pins []api.SyncVersion, version api.Cid) error {
	have := r.scopes
	var missing []string
	need := func(needed bool, scope api.Scope, purpose string) {
		if needed && !have.Allows(scope) {
			missing, have = append(missing, fmt.Sprintf("the scope %s %s", scope, purpose)), have|api.NewScopes(scope)
		}
	}
	need(len(r.surplus(pins, version)) > 0, api.ScopeUnpin, "to retire older versions (--keep 0 leaves them)")
	need(r.Saved.keepsLess, api.ScopeUnpin, "to lower the saved --keep or replication")
	need(r.Publish != "", api.ScopeName, "for --publish")
	need(r.namePins, api.ScopePin, "for the pin of the published name")
	if len(missing) == 0 {
		return nil
	}
	return api.Errorf(api.CodeForbidden, "the token lacks %s; use a token that was created with --scope %s", strings.Join(missing, ", and "), have)
}

// predict ends a dry run. A real run does not ask, so a wrong prediction cannot stop it.
func (r *run) predict(ctx context.Context) error {
	err := r.refusal
	if err == nil {
		err = r.retry(ctx, func(ctx context.Context) error {
			check, err := r.cluster.SyncCheck(ctx, r.pin(), r.result.Cid, r.tree.bytes)
			r.warn(check.Warning)
			return err
		})
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("%w: %w", ErrWouldFail, err)
}
