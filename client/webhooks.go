package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// CreateWebhook creates a webhook with the URL, Name, Namespace, Types and AllNamespaces of webhook. The
// namespace defaults to Config.Namespace, and the types to api.WebhookEventTypes. The result has the
// Secret, which cannot be retrieved later.
//
// The request is not retried after unknown_outcome. A webhook whose secret is lost may then exist; find
// it with Webhooks and remove it.
func (c *Client) CreateWebhook(ctx context.Context, webhook api.Webhook) (api.Webhook, error) {
	return invoke(ctx, c.sender, ops.CreateWebhook, webhook)
}

// Webhooks yields the webhooks of a namespace, without their secrets. An empty namespace means
// Config.Namespace. If that is empty too, an administrator gets the webhooks of all namespaces.
func (c *Client) Webhooks(ctx context.Context, namespace string) iter.Seq2[api.Webhook, error] {
	return list(ctx, c.sender, ops.Webhooks, namespace)
}

// Webhook returns the webhook with the given ID, without its secret.
func (c *Client) Webhook(ctx context.Context, id string) (api.Webhook, error) {
	return invoke(ctx, c.sender, ops.Webhook, id)
}

// TestWebhook lets the peer send a webhook.test message to a webhook, once. If the endpoint does not
// accept it, the result says why, and the error is nil.
func (c *Client) TestWebhook(ctx context.Context, id string) (api.WebhookAttempt, error) {
	return invoke(ctx, c.sender, ops.TestWebhook, id)
}

// RetryWebhook schedules all failed deliveries of a webhook for now, and enables it if it is disabled.
func (c *Client) RetryWebhook(ctx context.Context, id string) (api.Webhook, error) {
	return invoke(ctx, c.sender, ops.RetryWebhook, ops.WebhookKey{ID: id})
}

// WebhookFailures yields the messages that a webhook's endpoint has not accepted, in the order of their events.
func (c *Client) WebhookFailures(ctx context.Context, id string) iter.Seq2[api.WebhookFailure, error] {
	return list(ctx, c.sender, ops.WebhookFailures, id)
}

// RemoveWebhook removes a webhook with its failed deliveries.
func (c *Client) RemoveWebhook(ctx context.Context, id string) error {
	return perform(ctx, c.sender, ops.RemoveWebhook, ops.WebhookKey{ID: id})
}
