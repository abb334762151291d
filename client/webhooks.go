package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
)

// CreateWebhook creates a webhook with the URL, Name, Namespace, Types and AllNamespaces of webhook. The
// namespace defaults to Config.Namespace, and the types to api.WebhookEventTypes. The result has the
// Secret, which cannot be retrieved later.
//
// The request is not retried after unknown_outcome. A webhook whose secret is lost may then exist; find
// it with Webhooks and remove it.
func (c *Client) CreateWebhook(ctx context.Context, webhook api.Webhook) (api.Webhook, error) {
	if err := webhook.ValidateNew(); err != nil {
		return api.Webhook{}, err
	}
	q := url.Values{"url": {webhook.URL}}
	setText(q, namespaceParam, webhook.Namespace)
	setText(q, "name", webhook.Name)
	setText(q, "type", api.JoinEventTypes(webhook.Types, ","))
	setBool(q, "all-namespaces", webhook.AllNamespaces)
	return fetch[api.Webhook](ctx, c.sender, call{method: http.MethodPost, path: "/webhooks", query: q, once: true, recent: true})
}

// Webhooks yields the webhooks of a namespace, without their secrets. An empty namespace means
// Config.Namespace. If that is empty too, an administrator gets the webhooks of all namespaces.
func (c *Client) Webhooks(ctx context.Context, namespace string) iter.Seq2[api.Webhook, error] {
	q := url.Values{}
	setText(q, namespaceParam, namespace)
	return listing[api.Webhook](ctx, c.sender, call{method: http.MethodGet, path: "/webhooks", query: q, recent: true})
}

// Webhook returns the webhook with the given ID, without its secret.
func (c *Client) Webhook(ctx context.Context, id string) (api.Webhook, error) {
	return fetchWebhook[api.Webhook](ctx, c.sender, id, call{method: http.MethodGet})
}

// TestWebhook lets the peer send a webhook.test message to a webhook, once. If the endpoint does not
// accept it, the result says why, and the error is nil.
func (c *Client) TestWebhook(ctx context.Context, id string) (api.WebhookAttempt, error) {
	return fetchWebhook[api.WebhookAttempt](ctx, c.sender, id, call{method: http.MethodPost, path: "/test"})
}

// RetryWebhook schedules all failed deliveries of a webhook for now, and enables it if it is disabled.
func (c *Client) RetryWebhook(ctx context.Context, id string) (api.Webhook, error) {
	return fetchWebhook[api.Webhook](ctx, c.sender, id, call{method: http.MethodPost, path: "/retry"})
}

// fetchWebhook sends k to its path below that of a webhook.
func fetchWebhook[T any](ctx context.Context, s *sender, id string, k call) (result T, err error) {
	if err := api.ValidateWebhookID(id); err != nil {
		return result, err
	}
	k.path, k.recent = "/webhooks/"+id+k.path, true
	return fetch[T](ctx, s, k)
}

// WebhookFailures yields the messages that a webhook's endpoint has not accepted, in the order of their events.
func (c *Client) WebhookFailures(ctx context.Context, id string) iter.Seq2[api.WebhookFailure, error] {
	if err := api.ValidateWebhookID(id); err != nil {
		return func(yield func(api.WebhookFailure, error) bool) { yield(api.WebhookFailure{}, err) }
	}
	return listing[api.WebhookFailure](ctx, c.sender, call{method: http.MethodGet, path: "/webhooks/" + id + "/failures", recent: true})
}

// RemoveWebhook removes a webhook with its failed deliveries.
func (c *Client) RemoveWebhook(ctx context.Context, id string) error {
	if err := api.ValidateWebhookID(id); err != nil {
		return err
	}
	return c.exec(ctx, call{method: http.MethodDelete, path: "/webhooks/" + id, removes: true, recent: true})
}
