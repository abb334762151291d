package cluster

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

const delegationTimeout = 10 * time.Second

// delegation stores, on the leader, the tokens that callers create with the scope token.
type delegation struct {
	leader Leader
	locks  sync.Map // namespace to a semaphore, held from counting its tokens until the new one is stored
}

func (d *delegation) put(ctx context.Context, token api.StoredToken) error {
	l, by := d.leader, caller.Of(ctx)
	parent, err := l.tokenManager(by)
	if err != nil {
		return err
	}
	if err := checkDelegated(parent, token); err != nil {
		return err
	}
	token.Parent, token.Creator = parent.ID, by.Principal()
	lock, _ := d.locks.LoadOrStore(token.Namespace, semaphore.NewWeighted(1))
	if err := lock.(*semaphore.Weighted).Acquire(ctx, 1); err != nil {
		return err
	}
	defer lock.(*semaphore.Weighted).Release(1)
	if err := d.checkCount(token.Token); err != nil {
		return err
	}
	// The lock must outlast the proposal, even if the caller gives up.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), delegationTimeout)
	defer cancel()
	return l.commit(ctx, state.PutAPITokenCommand{Token: token, By: by, RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

func checkDelegated(parent api.Token, token api.StoredToken) error {
	grantable := parent.Scopes &^ api.NewScopes(api.ScopeToken)
	switch {
	case token.Upload != nil || token.Namespace != parent.Namespace:
		return api.Errorf(api.CodeForbidden, "token %s can create only API tokens of its own namespace, %s", parent.ID, parent.Namespace)
	case token.Scopes&^grantable != 0:
		return api.Errorf(api.CodeForbidden, "token %s cannot grant %s; choose among its own scopes other than token, or ask an administrator",
			parent.ID, token.Scopes&^grantable)
	case !parent.Covers(token.Token):
		return api.Errorf(api.CodeForbidden, "a token cannot create one that outlives it; set an expiry no later than %s",
			parent.ExpiresAt.UTC().Format(time.RFC3339))
	}
	return nil
}

func (d *delegation) checkCount(token api.Token) error {
	count := 0
	for other, err := range d.leader.deps.State.APITokens(token.Namespace) {
		if err != nil {
			return err
		}
		if other.Parent != "" && other.ID != token.ID { // a retry does not count
			count++
		}
	}
	if count < api.MaxDelegatedTokens {
		return nil
	}
	return api.Errorf(api.CodeOverQuota, "namespace %s has reached the limit of %d tokens created with the scope token; revoke some",
		token.Namespace, api.MaxDelegatedTokens)
}

// tokenManager returns the caller's token if it may manage tokens now. The receiving peer may not have
// applied its revocation or suspension yet.
func (l Leader) tokenManager(by api.Caller) (api.Token, error) {
	own, exists, err := l.deps.State.APIToken(by.Token)
	switch {
	case err != nil:
		return api.Token{}, err
	case !by.May(api.ScopeToken) || !exists || !own.Scopes.Allows(api.ScopeToken):
		return api.Token{}, api.Errorf(api.CodeForbidden, "managing tokens needs a valid token with the scope token; ask an administrator for one")
	}
	namespace, _ := l.deps.State.Namespace(own.Namespace)
	return own.Token, namespace.CheckActive()
}

// checkRevocation refuses to let a caller remove a token of its namespace that has a right which the caller lacks.
func (l Leader) checkRevocation(by api.Caller, token api.StoredToken) error {
	if by.May(api.ScopeAdmin) || token.Upload != nil && token.Scopes&^by.Scopes == 0 {
		return nil
	}
	own, err := l.tokenManager(by)
	if err != nil || own.Covers(token.Token) {
		return err
	}
	return api.Errorf(api.CodeForbidden, "token %s cannot revoke token %s, which has other scopes or a later expiry; ask an administrator",
		own.ID, token.ID)
}
