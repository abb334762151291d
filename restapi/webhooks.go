package restapi

import (
	"context"
	"iter"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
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

func (s *server) webhookOperations() []operation {
	webhooks := s.config.Webhooks
	if webhooks == nil {
		return nil
	}
	readErrors := []api.Code{api.CodeNotFound, api.CodeUnsupported}
	changeErrors := withCodes(tenancyWriteErrors, readErrors...)
	return []operation{
		op("POST", "/webhooks", s.createWebhook, route.Route{
			Scope: api.ScopeWebhook, Reach: route.OneNamespace, Audited: true,
			Summary: "Creates a webhook, which receives events from now on. The caller also needs the scopes of those events. " +
				"Only this response has its `secret`. Each request creates another webhook, even with the same `Idempotency-Key`.",
			Params: []route.Param{
				{Name: "url", Kind: route.Text, Description: "the `http` or `https` URL to which events are posted (required)"},
				{Name: "type", Kind: route.Names, Description: "event types or groups, such as `pin.pinned,quota`; default: `pin,quota`"},
				{Name: "name", Kind: route.Text, Description: "a label for the webhook"},
				{Name: "all-namespaces", Kind: route.Bool, Description: "send the events of every namespace; needs the scope `admin`"},
			},
			Responses: []any{api.Webhook{}}, Errors: withCodes(changeErrors, api.CodeOverQuota),
			Example: "url=https://app.example/hooks&type=pin.pinned,pin.failed"}),
		s.withReadPoint(op("GET", "/webhooks", s.listWebhooks, route.Route{
			Scope:   api.ScopeWebhook,
			Summary: "Lists the webhooks whose events the caller may read, with their status and without their secrets.",
			Params: []route.Param{
				{Name: "namespace", Kind: route.Text, Description: "only webhooks of this namespace; default: all that the caller may see"},
			},
			Responses: []any{api.Webhook{}}, Stream: true, Errors: readErrors, Example: "namespace=acme"})),
		s.withReadPoint(op("GET", "/webhooks/{webhook}", webhookHandler(s, webhooks.Webhook), route.Route{
			Scope:     api.ScopeWebhook,
			Summary:   "Returns a webhook with its status.",
			Responses: []any{api.Webhook{}}, Errors: readErrors})),
		s.withReadPoint(op("GET", "/webhooks/{webhook}/failures", noParams(s.listWebhookFailures), route.Route{
			Scope:     api.ScopeWebhook,
			Summary:   "Lists the messages that wait for a retry and the last 100 that were abandoned, in the order of their events.",
			Responses: []any{api.WebhookFailure{}}, Stream: true, Errors: readErrors})),
		op("POST", "/webhooks/{webhook}/test", webhookHandler(s, webhooks.TestWebhook), route.Route{
			Scope:     api.ScopeWebhook,
			Summary:   "Sends a `webhook.test` message from this peer, once. The response is 200 even if the endpoint does not accept it.",
			Responses: []any{api.WebhookAttempt{}}, Errors: withCodes(readErrors, api.CodeRateLimited)}),
		op("POST", "/webhooks/{webhook}/retry", webhookHandler(s, webhooks.RetryWebhook), route.Route{
			Scope: api.ScopeWebhook, Audited: true,
			Summary:   "Schedules the failed deliveries of a webhook for now, and enables it if it is disabled.",
			Responses: []any{api.Webhook{}}, Errors: changeErrors}),
		op("DELETE", "/webhooks/{webhook}", noParams(s.removeWebhook), route.Route{
			Scope: api.ScopeWebhook, Audited: true,
			Summary: "Removes a webhook with its failed deliveries.",
			Errors:  changeErrors}),
	}
}

func (s *server) createWebhook(w http.ResponseWriter, r *http.Request, q *query) {
	q.rejectUnread(r)
	webhook := api.Webhook{Namespace: api.CallerOf(r.Context()).In(), URL: q.text("url"), Name: q.text("name"),
		AllNamespaces: q.boolean("all-namespaces", false)}
	var err error
	webhook.Types, err = api.ParseEventTypes(q.text("type"))
	if err == nil && len(webhook.Types) == 0 && q.text("type") != "" {
		err = api.Errorf(api.CodeInvalid, "it names no event type; name one, or omit the parameter")
	}
	q.rejectWith("type", err)
	if q.err == nil {
		q.err = webhook.ValidateNew()
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	webhook, err = s.config.Webhooks.CreateWebhook(r.Context(), webhook)
	w.Header().Set("Cache-Control", "no-store")
	s.respond(w, r, webhook, err)
}

func (s *server) listWebhooks(w http.ResponseWriter, r *http.Request, q *query) {
	namespace := q.namespaces("namespace")
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	stream(s.responder, w, r, s.config.Webhooks.Webhooks(r.Context(), namespace), encodeValue)
}

// webhookHandler returns a handler that responds with the result of call for the webhook in the path.
func webhookHandler[T any](s *server, call func(ctx context.Context, id string) (T, error)) handler {
	return noParams(func(w http.ResponseWriter, r *http.Request) {
		if id, ok := s.webhookID(w, r); ok {
			result, err := call(r.Context(), id)
			s.respond(w, r, result, err)
		}
	})
}

func (s *server) listWebhookFailures(w http.ResponseWriter, r *http.Request) {
	if id, ok := s.webhookID(w, r); ok {
		stream(s.responder, w, r, s.config.Webhooks.WebhookFailures(r.Context(), id), encodeValue)
	}
}

func (s *server) removeWebhook(w http.ResponseWriter, r *http.Request) {
	id, ok := s.webhookID(w, r)
	if !ok {
		return
	}
	if err := s.config.Webhooks.RemoveWebhook(r.Context(), id); err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// webhookID returns the ID in the path. If it is invalid, it fails the request and returns false.
func (s *server) webhookID(w http.ResponseWriter, r *http.Request) (string, bool) {
	id := pathVar(r, "webhook")
	err := api.ValidateWebhookID(id)
	if err != nil {
		s.fail(w, r, err)
	}
	return id, err == nil
}
