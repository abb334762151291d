package naming

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/ipnskey"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Restore stores a name from a backup, with its key, unless the cluster has it. It works on any peer.
// The name overrides the records of the original cluster. Errors: invalid; conflict if its label or its key is in use.
func (l *Leader) Restore(ctx context.Context, saved state.Record, secret state.Secret) (changed bool, err error) {
	return l.restore(ctx, saved, secret, false)
}

// RestoreOnStandby is like Restore, but the name keeps its saved sequence, unless this cluster has published it.
func (l *Leader) RestoreOnStandby(ctx context.Context, saved state.Record, secret state.Secret) (changed bool, err error) {
	return l.restore(ctx, saved, secret, true)
}

func (l *Leader) restore(ctx context.Context, saved state.Record, secret state.Secret, standby bool) (changed bool, err error) {
	e := entry{Namespace: saved.Namespace, Name: saved.Name}
	if json.Unmarshal([]byte(saved.Value), &e.Value) != nil || !e.Value.Removed && !isKeyOf(secret, e.Name) {
		return false, api.Errorf(api.CodeInvalid, "the saved name or its key is invalid; use another snapshot")
	}
	ctx = asCluster(ctx, e.Namespace)
	sequence := e.Value.Sequence
	switch old, err := l.store.Get(e.Namespace, e.Name); {
	case errors.Is(err, api.ErrNotFound):
	case err != nil || e.Value.Removed || !old.Value.Removed && (standby || !old.Value.Standby):
		return false, err
	case !old.Value.Removed && old.Value.Sequence >= sequence: // its standby ends
		e = old
	default: // it was removed after the backup, or is on standby with an earlier target
		e.Revision, e.Value.ValidUntil = old.Revision, later(e.Value.ValidUntil, old.Value.ValidUntil)
		standby = standby && old.Value.Standby
		e.Value.Sequence = max(e.Value.Sequence, old.Value.Sequence)
		for _, h := range old.Value.Holds {
			e.Value.hold(h.Cid, h.Until)
		}
	}
	if r := &e.Value; !r.Removed { // a removed name only keeps its sequence and releases its targets
		if err := cmp.Or(l.checkFree(ctx, r.Label, e.Name), l.checkOwner(e, r)); err != nil {
			return false, err
		}
		if r.Standby = standby; standby {
			r.Sequence, r.LastError = sequence, "" // a higher one may have another target (INV-NAME)
		} else if err := r.resume(l.now()); err != nil {
			return false, err
		}
	}
	if err = l.store.Audited("name_import").PutSecret(ctx, e, secret); l.wasStale(e, err) {
		return l.restore(ctx, saved, secret, standby)
	}
	return true, err
}

// Restorer lets an import release the earlier targets that it brings back.
func Restorer() records.Restorer { return kind }

// restoreTarget gives an earlier target its expiry, except for a name that the cluster does not publish, whose record
// may yet be restored.
func restoreTarget(r record, saved *api.Claim, now time.Time) {
	if saved.Options.ExpireAt.IsZero() && !r.Removed && !r.Standby && r.Path != "" && !r.needs(saved.ID.Cid) {
		saved.Options.ExpireAt = later(r.ValidUntil, now.Add(grace))
	}
}

func isKeyOf(secret state.Secret, name string) bool {
	key, err := crypto.UnmarshalPrivateKey(secret)
	if err != nil {
		return false
	}
	derived, err := ipnskey.Name(key)
	return err == nil && derived == name
}

// passOriginal lets the next sequence exceed all that the original can have reached since the backup (INV-NAME).
// Those follow the clock or, if they are ahead of it, rise by less than one per millisecond.
func (r *record) passOriginal(now time.Time) {
	if r.Sequence > uint64(max(later(r.Created, r.Updated).UnixMilli(), 0)) {
		elapsed := uint64(max(now.Sub(later(r.Created, r.Updated)).Milliseconds(), 0))
		r.Sequence += min(elapsed, (math.MaxUint64-r.Sequence)/2)
	}
}

// resume publishes a restored record again, above those of the original.
func (r *record) resume(now time.Time) error {
	r.passOriginal(now)
	if r.LastError = ""; r.Path == "" {
		return nil
	}
	r.Updated = now
	r.renew(now)
	if r.Sequence == math.MaxUint64 { // the original cannot have changed its target either
		return nil
	}
	return r.advance(0, now)
}
