package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var (
	webhookReadErrors  = []api.Code{api.CodeNotFound, api.CodeUnsupported}
	webhookWriteErrors = route.WithCodes(tenancyWriteErrors, webhookReadErrors...)

	byWebhook = param.List[string]{param.Path("webhook", param.Checked(api.ValidateWebhookID), param.Whole)}
)

// someEventTypes refuses a list such as ",", which would select the default types.
var someEventTypes = param.Type[[]api.EventType]{Kind: eventTypes.Kind, Format: eventTypes.Format,
	Parse: func(text string) ([]api.EventType, error) {
		types, err := eventTypes.Parse(text)
		if err == nil && len(types) == 0 {
			err = api.Errorf(api.CodeInvalid, "it names no event type; name one, or omit the parameter")
		}
		return types, err
	}}

// CreateWebhook generates the ID and secret of a webhook, for PutWebhook.
var CreateWebhook = operation.Op[api.Webhook, api.Webhook]{
	Method: "POST", Path: "/webhooks", Scope: api.ScopeWebhook, Reach: route.OneNamespace, Audited: true,
	Summary: "Creates a webhook, which receives events from now on. The caller also needs the scopes of those events. " +
		"Only this response has its `secret`. Each request creates another webhook, even with the same `Idempotency-Key`.",
	Errors: route.WithCodes(webhookWriteErrors, api.CodeOverQuota), Example: "url=https://app.example/hooks&type=pin.pinned,pin.failed",
	Strict: true, NoStore: true, Retry: operation.Never, Validate: api.Webhook.ValidateNew,
	Params: param.List[api.Webhook]{
		param.Query("url", param.Text, func(r *api.Webhook) *string { return &r.URL },
			"the `http` or `https` URL to which events are posted (required)"),
		param.Query("type", someEventTypes, func(r *api.Webhook) *[]api.EventType { return &r.Types },
			"event types or groups, such as `pin.pinned,quota`; default: `pin,quota`"),
		param.Query("name", param.Text, func(r *api.Webhook) *string { return &r.Name },
			"a label for the webhook"),
		param.Query("all-namespaces", param.Bool, func(r *api.Webhook) *bool { return &r.AllNamespaces },
			"send the events of every namespace; needs the scope `admin`"),
		param.Namespace(func(r *api.Webhook) *string { return &r.Namespace }),
	},
}

// Webhooks lists the webhooks of a namespace.
var Webhooks = operation.List[string, api.Webhook]{
	Method: "GET", Path: "/webhooks", Scope: api.ScopeWebhook, Freshness: operation.ReadPoint,
	Summary: "Lists the webhooks whose events the caller may read, with their status and without their secrets.",
	Errors:  webhookReadErrors, Example: "namespace=acme",
	Params: param.List[string]{param.Query("namespace", namespaceOrAll, param.Whole,
		"only webhooks of this namespace; default: all that the caller may see")},
}

// Webhook returns a webhook by ID.
var Webhook = operation.Op[string, api.Webhook]{
	Method: "GET", Path: "/webhooks/{webhook}", Scope: api.ScopeWebhook, Freshness: operation.ReadPoint,
	Summary: "Returns a webhook with its status.",
	Errors:  webhookReadErrors,
	Params:  byWebhook,
}

// WebhookFailures lists failed deliveries.
var WebhookFailures = operation.List[string, api.WebhookFailure]{
	Method: "GET", Path: "/webhooks/{webhook}/failures", Scope: api.ScopeWebhook, Freshness: operation.ReadPoint,
	Summary: "Lists the messages that wait for a retry and the last 100 that were abandoned, in the order of their events.",
	Errors:  webhookReadErrors,
	Params:  byWebhook,
}

// TestWebhook sends a test message.
var TestWebhook = operation.Op[string, api.WebhookAttempt]{
	Method: "POST", Path: "/webhooks/{webhook}/test", Scope: api.ScopeWebhook,
	Summary: "Sends a `webhook.test` message from this peer, once. The response is 200 even if the endpoint does not accept it.",
	Errors:  route.WithCodes(webhookReadErrors, api.CodeRateLimited),
	Params:  byWebhook,
}

// WebhookKey names a webhook. Clients give only the ID, and the receiving peer looks up the namespace.
type WebhookKey struct{ Namespace, ID string }

var byWebhookKey = param.List[WebhookKey]{param.Within(func(r *WebhookKey) *string { return &r.ID }, byWebhook...)}

// RetryWebhook repeats failed deliveries. The receiving peer reads the response from its own pinset.
var RetryWebhook = operation.Op[WebhookKey, api.Webhook]{
	Method: "POST", Path: "/webhooks/{webhook}/retry", Scope: api.ScopeWebhook, Audited: true,
	Summary: "Schedules the failed deliveries of a webhook for now, and enables it if it is disabled.",
	Errors:  webhookWriteErrors,
	Name:    "Webhooks.Retry", Roles: operation.Members, Since: api.EventsSince, Certain: []api.Code{api.CodeNotFound},
	Params: byWebhookKey,
}

// RemoveWebhook removes a webhook.
var RemoveWebhook = operation.Op[WebhookKey, operation.None]{
	Method: "DELETE", Path: "/webhooks/{webhook}", Scope: api.ScopeWebhook, Audited: true,
	Summary: "Removes a webhook with its failed deliveries.",
	Errors:  webhookWriteErrors,
	Name:    "Webhooks.Remove", Roles: operation.Members, Since: api.EventsSince, Certain: []api.Code{api.CodeNotFound},
	Params: byWebhookKey, Retry: operation.Removal,
}

// PutWebhook stores a webhook.
var PutWebhook = operation.Op[api.StoredWebhook, operation.None]{
	Name: "Webhooks.Put", Roles: operation.Members, Since: api.EventsSince, Scope: api.ScopeWebhook,
	Summary: "Stores a new webhook.", Certain: []api.Code{api.CodeOverQuota},
}
