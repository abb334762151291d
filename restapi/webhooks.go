package restapi

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Webhooks manages webhooks. Every method takes the caller from ctx (api.CallerOf). A caller without the
// admin scope sees only the webhooks of its namespace whose events it may read; others are not found.
type Webhooks interface {
	// CreateWebhook stores a webhook with the URL, Name, Types and AllNamespaces of the argument in the
	// caller's namespace, and returns it with its ID and Secret.
	CreateWebhook(ctx context.Context, webhook api.Webhook) (api.Webhook, error)
	// Webhooks yields the webhooks of a namespace. If it is empty or api.AllNamespaces, it yields all
	// that the caller may see.
	Webhooks(ctx context.Context, namespace string) iter.Seq2[api.Webhook, error]
	Webhook(ctx context.Context, id string) (api.Webhook, error)
	WebhookFailures(ctx context.Context, id string) iter.Seq2[api.WebhookFailure, error]
	// TestWebhook sends a test message. A failed delivery is a result, not an error.
	TestWebhook(ctx context.Context, id string) (api.WebhookAttempt, error)
	// RetryWebhook enables a webhook and schedules its failed deliveries for now.
	RetryWebhook(ctx context.Context, id string) (api.Webhook, error)
	RemoveWebhook(ctx context.Context, id string) error
}

func (s *server) webhookOperations() []entry {
	webhooks := s.config.Webhooks
	if webhooks == nil {
		return nil
	}
	return s.bound(
		ops.CreateWebhook.Bind(s.createWebhook),
		ops.Webhooks.Bind(webhooks.Webhooks),
		ops.Webhook.Bind(webhooks.Webhook),
		ops.WebhookFailures.Bind(webhooks.WebhookFailures),
		ops.TestWebhook.Bind(webhooks.TestWebhook),
		ops.RetryWebhook.Bind(func(ctx context.Context, key ops.WebhookKey) (api.Webhook, error) {
			return webhooks.RetryWebhook(ctx, key.ID)
		}),
		ops.RemoveWebhook.Bind(operation.NoResponse(func(ctx context.Context, key ops.WebhookKey) error {
			return webhooks.RemoveWebhook(ctx, key.ID)
		})),
	)
}

func (s *server) createWebhook(ctx context.Context, webhook api.Webhook) (api.Webhook, error) {
	webhook.Namespace = api.CallerOf(ctx).In()
	if err := webhook.ValidateNew(); err != nil { // the namespace limits the event types
		return api.Webhook{}, err
	}
	return s.config.Webhooks.CreateWebhook(ctx, webhook)
}
