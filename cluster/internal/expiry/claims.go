package expiry

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// housekeepingInterval is how often expired tokens and old audit records are removed. A token stops
// working when it expires, not when it is removed.
const housekeepingInterval = time.Minute

// eachExpired calls each with the expired claims (pin requests), first those of plain pins, until ctx ends.
func (e *Expirer) eachExpired(ctx context.Context, now time.Time, each func(api.Claim)) error {
	failed := e.State.Expired(now, func(pin api.Pin) bool {
		each(state.PlainClaim(pin))
		return ctx.Err() == nil
	})
	if !e.State.HasClaims() {
		return failed
	}
	for claim, err := range e.State.ExpiredClaims(now) {
		if err != nil || ctx.Err() != nil {
			return errors.Join(failed, err)
		}
		each(claim)
	}
	return failed
}

// remove removes an expired claim unless it has changed meanwhile.
func (e *Expirer) remove(ctx context.Context, claim api.Claim) error {
	action := actionExpire
	if claim.Trashed != nil {
		action = actionTrashExpire
	}
	removed, err := e.Claims.RemoveClaim(ctx, claim, action)
	if err != nil && !errors.Is(err, api.ErrConflict) && !errors.Is(err, api.ErrNotFound) {
		return fmt.Errorf("unpin %s in namespace %s: %w", claim.ID, claim.Namespace, err)
	}
	if removed && claim.Trashed == nil {
		e.Logger.Info("pin expired", "cid", claim.ID.Cid, "namespace", claim.Namespace, "expire_at", claim.Options.ExpireAt)
	}
	return nil
}

// housekeep removes expired tokens, what they or revoked ones have created, and old audit records. Like expiry
// it pauses while the clocks disagree.
func (e *Expirer) housekeep(ctx context.Context) error {
	now, wait := e.Clock.TimeToExpire()
	if wait != "" || e.State.Version() < api.NamespacesSince {
		return nil
	}
	if err := e.expireTokens(ctx, now); err != nil {
		return fmt.Errorf("remove expired tokens: %w", err)
	}
	if err := e.removeOrphanedWebhooks(ctx, now); err != nil {
		return fmt.Errorf("remove the webhooks of revoked tokens: %w", err)
	}
	if err := e.trimAudit(ctx, now); err != nil {
		return fmt.Errorf("trim the audit log: %w", err)
	}
	if err := e.redateMaintenance(ctx, e.Clock.Agreed()); err != nil {
		return err
	}
	err := e.resumeUsage(ctx, e.Clock.Agreed()) // the time by which usage is counted; now omits a lone peer's jumps
	if err != nil || e.Allowance == nil {
		return err
	}
	return e.Allowance.ApplyAll(ctx)
}

// resumeUsage rewinds the usage that a wrong clock has counted into the future.
func (e *Expirer) resumeUsage(ctx context.Context, now time.Time) error {
	for _, name := range e.State.UsageAhead(now) {
		if namespace, _ := e.State.Namespace(name); now.Before(namespace.Created) && e.Clock.Alone() {
			continue // more likely this clock was reset, and the usage is right
		}
		if _, err := e.Agreement.Propose(ctx, state.PutNamespaceCommand{Name: name, Mode: state.PutRewind, At: now}); err != nil {
			return fmt.Errorf("rewind the usage of namespace %s: %w", name, err)
		}
		e.Logger.Warn("a wrong clock had counted usage into the future; counting resumes", "namespace", name)
	}
	return nil
}

func (e *Expirer) expireTokens(ctx context.Context, now time.Time) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxParallel)
	for token, err := range e.State.APITokens("") {
		if err != nil {
			group.Go(func() error { return err })
		}
		if err != nil || ctx.Err() != nil {
			break
		}
		if (token.ExpiresAt.IsZero() || now.Before(token.ExpiresAt)) && !e.orphaned(token) {
			continue
		}
		cmd := state.RemoveAPITokenCommand{ID: token.ID, Action: "token_expire", By: api.Caller{Namespace: token.Namespace}, At: now}
		if token.IsDownloadLink() {
			cmd.Action = "download_link_expire"
		} else if token.Upload != nil {
			cmd.Action = "upload_url_expire"
		}
		group.Go(func() error {
			if _, err := e.Agreement.Propose(ctx, cmd); api.CodeOf(err) != api.CodeNotFound {
				return err
			}
			return nil
		})
	}
	return group.Wait()
}

// orphaned reports whether token is a download link or an upload URL whose creating token is gone.
func (e *Expirer) orphaned(token api.StoredToken) bool {
	return token.Upload != nil && token.Upload.Parent != "" && e.isGone(token.Upload.Parent)
}

func (e *Expirer) isGone(tokenID string) bool {
	_, exists, err := e.State.APIToken(tokenID)
	return err == nil && !exists
}

// removeOrphanedWebhooks removes the webhooks whose creating token is gone. They get no messages meanwhile.
func (e *Expirer) removeOrphanedWebhooks(ctx context.Context, now time.Time) error {
	for hook, err := range e.State.Webhooks(api.AllNamespaces) {
		if id, byToken := strings.CutPrefix(hook.Creator, "token:"); err == nil && byToken && e.isGone(id) {
			_, err = e.Agreement.Propose(ctx, state.RemoveWebhookCommand{Namespace: hook.Namespace, ID: hook.ID,
				By: api.Caller{Namespace: hook.Namespace}, At: now})
		}
		if err != nil && api.CodeOf(err) != api.CodeNotFound {
			return err
		}
	}
	return nil
}

// trimAudit deletes the audit records older than AuditRetention. It writes to the Raft log only if
// there are any.
func (e *Expirer) trimAudit(ctx context.Context, now time.Time) error {
	if e.AuditRetention <= 0 {
		return nil
	}
	before := now.Add(-e.AuditRetention)
	if e.State.Version() >= api.IsolationSince {
		through, err := e.lastOldRecord(ctx, before, now)
		if err == nil && through > 0 {
			_, err = e.Agreement.Propose(ctx, state.TrimAuditCommand{Before: before, Through: through})
		}
		return err
	}
	for oldest, err := range e.State.Audit(ctx, api.AuditQuery{Limit: 1}) {
		if err == nil && oldest.Time.Before(before) {
			_, err = e.Agreement.Propose(ctx, state.TrimAuditCommand{Before: before})
		}
		return err
	}
	return nil
}

const (
	// misdatedAfter is how far in the future a record must be to have come from a wrong clock.
	misdatedAfter = 10 * time.Minute
	// maxAuditScan is how many records one round of trimming reads.
	maxAuditScan = 1 << 20
)

// lastOldRecord returns the log index up to which the audit records were written before a time, or 0. A
// record that is dated in the future is at least as old as the next one.
func (e *Expirer) lastOldRecord(ctx context.Context, before, now time.Time) (index uint64, _ error) {
	for record, err := range e.State.Audit(ctx, api.AuditQuery{Limit: maxAuditScan}) {
		switch {
		case err != nil:
			return 0, err
		case record.Time.Before(before):
			index = record.Index
		case record.Time.Sub(now) < misdatedAfter:
			return min(index, record.Index-1), nil // one log entry can have several records
		}
	}
	return index, nil
}
