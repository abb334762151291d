package cluster

import (
	"cmp"
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// PutWebhook stores a new webhook, which receives the events from then on. Like the other operations on
// webhooks, it takes the caller from ctx and fails with unsupported while the cluster has peers of an earlier
// version. Errors: invalid; forbidden; not_found, if its namespace does not exist; over_quota.
func (c *Cluster) PutWebhook(ctx context.Context, webhook api.StoredWebhook) error {
	webhook.Secret = ""
	return tell(ctx, c, ops.PutWebhook, webhook)
}

// RetryWebhook enables a webhook and schedules its failed deliveries for now. Errors: forbidden, not_found.
func (c *Cluster) RetryWebhook(ctx context.Context, namespace, id string) error {
	return tell(ctx, c, ops.RetryWebhook, ops.WebhookKey{Namespace: namespace, ID: id})
}

// RemoveWebhook removes a webhook with its failed deliveries. Errors: forbidden, not_found.
func (c *Cluster) RemoveWebhook(ctx context.Context, namespace, id string) error {
	return tell(ctx, c, ops.RemoveWebhook, ops.WebhookKey{Namespace: namespace, ID: id})
}

func (l Leader) putWebhook(ctx context.Context, webhook api.StoredWebhook) error {
	if err := cmp.Or(permitWebhook(ctx, ops.WebhookKey{Namespace: webhook.Namespace, ID: webhook.ID}), webhook.ValidateNew()); err != nil {
		return err
	}
	return l.commit(ctx, state.PutWebhookCommand{Webhook: webhook, Limit: api.MaxWebhooks,
		By: caller.Of(ctx), RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

func (l Leader) retryWebhook(ctx context.Context, key ops.WebhookKey) (api.Webhook, error) {
	if err := permitWebhook(ctx, key); err != nil {
		return api.Webhook{}, err
	}
	return api.Webhook{}, l.commit(ctx, state.RetryWebhookCommand{Namespace: key.Namespace, ID: key.ID,
		By: caller.Of(ctx), RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

func (l Leader) removeWebhook(ctx context.Context, key ops.WebhookKey) error {
	if err := permitWebhook(ctx, key); err != nil {
		return err
	}
	return l.commit(ctx, state.RemoveWebhookCommand{Namespace: key.Namespace, ID: key.ID,
		By: caller.Of(ctx), RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
}

func permitWebhook(ctx context.Context, key ops.WebhookKey) error {
	switch by := caller.Of(ctx); {
	case key == ops.WebhookKey{}:
		return api.Errorf(api.CodeInvalid, "the request names no webhook")
	case !by.May(api.ScopeAdmin) && key.Namespace != by.In():
		return api.Errorf(api.CodeForbidden, "changing a webhook needs the scope webhook in its namespace")
	}
	return nil
}
