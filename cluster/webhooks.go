package cluster

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// PutWebhook stores a new webhook, which receives the events from then on. Like the other operations on
// webhooks, it takes the caller from ctx and fails with unsupported while the cluster has peers of an earlier
// version. Errors: invalid; forbidden; not_found, if its namespace does not exist; over_quota.
func (c *Cluster) PutWebhook(ctx context.Context, webhook api.StoredWebhook) error {
	return c.manageWebhook(ctx, api.ManagePutWebhook, webhook, api.CodeOverQuota)
}

// RetryWebhook enables a webhook and schedules its failed deliveries for now. Errors: forbidden, not_found.
func (c *Cluster) RetryWebhook(ctx context.Context, namespace, id string) error {
	return c.manageWebhook(ctx, api.ManageRetryWebhook, api.StoredWebhook{Webhook: api.Webhook{Namespace: namespace, ID: id}}, api.CodeNotFound)
}

// RemoveWebhook removes a webhook with its failed deliveries. Errors: forbidden, not_found.
func (c *Cluster) RemoveWebhook(ctx context.Context, namespace, id string) error {
	return c.manageWebhook(ctx, api.ManageRemoveWebhook, api.StoredWebhook{Webhook: api.Webhook{Namespace: namespace, ID: id}}, api.CodeNotFound)
}

func (c *Cluster) manageWebhook(ctx context.Context, op api.ManageOp, webhook api.StoredWebhook, certain api.Code) error {
	if err := c.agreement.AllowsVersion(ctx, api.EventsSince); err != nil {
		return err
	}
	webhook.Secret = ""
	_, err := c.manage(ctx, api.ManageRequest{Op: op, Webhook: &webhook}, certain)
	return err
}

// webhookCommand returns the command for a request about a webhook.
func (l Leader) webhookCommand(req api.ManageRequest) (agreement.Command, error) {
	webhook, now := req.Webhook, l.deps.Wall()
	switch {
	case webhook == nil:
		return nil, api.Errorf(api.CodeInvalid, "the request names no webhook")
	case !req.By.May(api.ScopeWebhook) || !req.By.May(api.ScopeAdmin) && webhook.Namespace != req.By.In():
		return nil, api.Errorf(api.CodeForbidden, "changing a webhook needs the scope webhook in its namespace")
	case req.Op == api.ManageRetryWebhook:
		return state.RetryWebhookCommand{Namespace: webhook.Namespace, ID: webhook.ID, By: req.By, At: now, RequestID: req.RequestID}, nil
	case req.Op == api.ManageRemoveWebhook:
		return state.RemoveWebhookCommand{Namespace: webhook.Namespace, ID: webhook.ID, By: req.By, At: now, RequestID: req.RequestID}, nil
	}
	return state.PutWebhookCommand{Webhook: *webhook, Limit: api.MaxWebhooks, By: req.By, At: now, RequestID: req.RequestID}, webhook.ValidateNew()
}
