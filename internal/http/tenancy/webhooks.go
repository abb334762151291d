package tenancy

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/webhook"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Webhooks implements restapi.Webhooks for the caller in each context.
type Webhooks struct {
	service *Service
	sender  *webhook.Sender
}

// Webhooks returns the service for webhooks. sender checks their URLs and sends test messages.
func (s *Service) Webhooks(sender *webhook.Sender) Webhooks { return Webhooks{s, sender} }

// missingScope returns a scope that the caller needs for the events of a webhook and lacks, or "".
func missingScope(caller api.Caller, w api.Webhook) api.Scope {
	if (w.AllNamespaces || w.Namespace != caller.In()) && !caller.May(api.ScopeAdmin) {
		return api.ScopeAdmin
	}
	for _, t := range w.Types {
		if !caller.May(t.Scope()) {
			return t.Scope()
		}
	}
	return ""
}

// CreateWebhook stores a webhook with the URL, name and events of wanted in the caller's namespace, and
// returns it with its secret.
func (w Webhooks) CreateWebhook(ctx context.Context, wanted api.Webhook) (api.Webhook, error) {
	s := w.service
	by, err := caller.Require(ctx)
	if err != nil {
		return api.Webhook{}, err
	}
	created := api.Webhook{Name: wanted.Name, Namespace: by.In(), URL: wanted.URL, Types: wanted.Types, AllNamespaces: wanted.AllNamespaces,
		Created: s.wall().UTC().Truncate(time.Second), Creator: by.Principal(), Status: api.WebhookStatus{State: api.WebhookActive}}
	if len(created.Types) == 0 {
		created.Types = api.WebhookEventTypes()
	}
	if err := created.ValidateNew(); err != nil {
		return api.Webhook{}, err
	}
	if scope := missingScope(by, created); scope != "" {
		return api.Webhook{}, api.Errorf(api.CodeForbidden, "forbidden: a webhook for these events also needs the scope %s, and token %s has %s",
			scope, by.Token, by.Scopes)
	}
	if err := w.sender.CheckURL(created.URL); err != nil {
		return api.Webhook{}, err
	}
	var secret string
	created.ID, secret = webhook.NewCredentials()
	if err := s.cluster.PutWebhook(ctx, api.StoredWebhook{Webhook: created, Key: secret}); err != nil {
		return api.Webhook{}, err
	}
	// The webhook exists, so the secret must be returned even if this peer cannot read the cursor yet.
	if stored, exists, _ := s.pinset.Webhook(created.Namespace, created.ID); exists {
		created.Status = stored.Status
	}
	created.Secret = secret
	return created, nil
}

// visible yields the webhooks of a namespace that the caller may see.
func (w Webhooks) visible(ctx context.Context, namespace string) iter.Seq2[api.StoredWebhook, error] {
	by := caller.Of(ctx)
	if !by.May(api.ScopeAdmin) {
		namespace = by.In()
	}
	return func(yield func(api.StoredWebhook, error) bool) {
		for stored, err := range w.service.pinset.Webhooks(namespace) {
			if (err != nil || missingScope(by, stored.Webhook) == "") && !yield(stored, err) {
				return
			}
		}
	}
}

// Webhooks yields the webhooks of a namespace, or all that the caller may see if it is "" or
// api.AllNamespaces.
func (w Webhooks) Webhooks(ctx context.Context, namespace string) iter.Seq2[api.Webhook, error] {
	err := w.service.catchUp(ctx)
	if err == nil && namespace != "" && namespace != api.AllNamespaces {
		_, err = w.service.Namespace(ctx, namespace)
	}
	if err != nil {
		return failed[api.Webhook](err)
	}
	return func(yield func(api.Webhook, error) bool) {
		for stored, err := range w.visible(ctx, namespace) {
			if !yield(stored.Webhook, err) {
				return
			}
		}
	}
}

// find returns a webhook that the caller may see. Before it reports that there is none, it catches up with
// the leader, because the webhook may just have been created through another peer.
func (w Webhooks) find(ctx context.Context, id string) (api.StoredWebhook, error) {
	for _, wait := range []func(context.Context) error{w.service.catchUp, w.service.cluster.Barrier} {
		if err := wait(ctx); err != nil {
			return api.StoredWebhook{}, err
		}
		for stored, err := range w.visible(ctx, api.AllNamespaces) {
			if err != nil || stored.ID == id {
				return stored, err
			}
		}
	}
	return api.StoredWebhook{}, api.Errorf(api.CodeNotFound, "no webhook has the ID %s; list the webhooks with 'cluster-ctl webhook ls'", id)
}

// Webhook returns a webhook.
func (w Webhooks) Webhook(ctx context.Context, id string) (api.Webhook, error) {
	stored, err := w.find(ctx, id)
	return stored.Webhook, err
}

// WebhookFailures yields the failed deliveries of a webhook.
func (w Webhooks) WebhookFailures(ctx context.Context, id string) iter.Seq2[api.WebhookFailure, error] {
	stored, err := w.find(ctx, id)
	if err != nil {
		return failed[api.WebhookFailure](err)
	}
	return func(yield func(api.WebhookFailure, error) bool) {
		for failure, err := range w.service.pinset.WebhookFailures(stored.Namespace, id) {
			if !yield(failure.WebhookFailure, err) {
				return
			}
		}
	}
}

// TestWebhook sends a test message from this peer.
func (w Webhooks) TestWebhook(ctx context.Context, id string) (api.WebhookAttempt, error) {
	stored, err := w.find(ctx, id)
	if err != nil {
		return api.WebhookAttempt{}, err
	}
	return w.sender.Test(ctx, stored)
}

// RetryWebhook enables a webhook and schedules its failed deliveries for now.
func (w Webhooks) RetryWebhook(ctx context.Context, id string) (api.Webhook, error) {
	stored, err := w.find(ctx, id)
	if err == nil {
		err = w.service.cluster.RetryWebhook(ctx, stored.Namespace, id)
	}
	if err != nil {
		return api.Webhook{}, err
	}
	return w.Webhook(ctx, id)
}

// RemoveWebhook removes a webhook.
func (w Webhooks) RemoveWebhook(ctx context.Context, id string) error {
	stored, err := w.find(ctx, id)
	if err != nil {
		return err
	}
	return w.service.cluster.RemoveWebhook(ctx, stored.Namespace, id)
}
