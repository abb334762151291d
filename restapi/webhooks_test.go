package restapi_test

import (
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

const exampleWebhookID = "5d1e8a7c90b3f246"

// fakeWebhooks gives fixed responses, or the error with which its service fails.
type fakeWebhooks struct{ service *fake.Service }

func (f fakeWebhooks) err(ctx context.Context) error {
	_, err := f.service.ID(ctx)
	return err
}

func (f fakeWebhooks) Webhook(ctx context.Context, id string) (api.Webhook, error) {
	return api.Webhook{ID: id, Namespace: "acme", URL: "https://app.example/hooks", Types: []api.EventType{api.EventPinPinned, api.EventPinFailed},
		Created: then, Creator: "user:ann", Status: api.WebhookStatus{State: api.WebhookActive, Delivered: 41, LastSuccess: then,
			Cursor: api.EventID{Cluster: 0x7be2a914, Index: 12}}}, f.err(ctx)
}

func (f fakeWebhooks) CreateWebhook(ctx context.Context, _ api.Webhook) (api.Webhook, error) {
	webhook, err := f.Webhook(ctx, exampleWebhookID)
	webhook.Secret, webhook.Status.Delivered, webhook.Status.LastSuccess = "whsec_SECRET", 0, time.Time{}
	return webhook, err
}

func (f fakeWebhooks) Webhooks(ctx context.Context, _ string) iter.Seq2[api.Webhook, error] {
	return func(yield func(api.Webhook, error) bool) { yield(f.Webhook(ctx, exampleWebhookID)) }
}

func (f fakeWebhooks) WebhookFailures(ctx context.Context, _ string) iter.Seq2[api.WebhookFailure, error] {
	event := api.EventID{Cluster: 0x7be2a914, Index: 12}
	return func(yield func(api.WebhookFailure, error) bool) {
		yield(api.WebhookFailure{ID: "msg_" + event.String(), Event: event, Type: api.EventPinPinned, Cid: cidA, Attempts: 2, LastAttempt: then,
			NextAttempt: then.Add(30 * time.Second), Error: "the endpoint responded with 502 Bad Gateway"}, f.err(ctx))
	}
}

func (f fakeWebhooks) TestWebhook(ctx context.Context, _ string) (api.WebhookAttempt, error) {
	return api.WebhookAttempt{ID: "msg_test_example", Delivered: true, Status: http.StatusNoContent, Milliseconds: 48}, f.err(ctx)
}

func (f fakeWebhooks) RetryWebhook(ctx context.Context, id string) (api.Webhook, error) {
	return f.Webhook(ctx, id)
}

func (f fakeWebhooks) RemoveWebhook(ctx context.Context, _ string) error { return f.err(ctx) }

func TestInvalidWebhookRequests(t *testing.T) {
	service := exampleService()
	h := restapi.New(service, service, restapi.Config{Webhooks: fakeWebhooks{service}})
	const add = "POST /webhooks?url=https://app.example"
	for request, want := range map[string]string{
		"POST /webhooks": "http or https URL", add + "&types=pin": "unknown parameter", add + "&type=pinned": "unknown event type",
		add + "&type=": "is empty", add + "&type=,": "parameter type", add + "&url=https://other.example": "is repeated",
		add + "&namespace=*": "one namespace", add + "&namespace=acme&type=alert": "entire cluster",
		"DELETE /webhooks/whsec_private": "invalid webhook ID", "GET /webhooks/1/failures": "invalid webhook ID",
	} {
		method, target, _ := strings.Cut(request, " ")
		w := requestAs(h, api.Caller{}, method, target, "")
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) || strings.Contains(w.Body.String(), "private") {
			t.Errorf("%s: %d %s", request, w.Code, w.Body)
		}
	}
}

// No scope of an earlier release, other than admin, gives access to webhooks.
func TestWebhooksNeedTheirScope(t *testing.T) {
	service := exampleService()
	h := restapi.New(service, service, restapi.Config{Webhooks: fakeWebhooks{service}})
	earlier := withScopes(api.ScopeRead, api.ScopePin, api.ScopeUnpin, api.ScopeAdd, api.ScopeMetrics, api.ScopeNode)
	for _, r := range restapi.Routes() {
		if !strings.HasPrefix(r.Path, "/webhooks") {
			continue
		}
		target := strings.TrimSuffix(example(r), "namespace=acme")
		refused, allowed := requestAs(h, earlier, r.Method, target, ""), requestAs(h, withScopes(api.ScopeWebhook), r.Method, target, "")
		if refused.Code != http.StatusForbidden || allowed.Code/100 != 2 {
			t.Errorf("%s: %d without the scope, %d with it", name(r), refused.Code, allowed.Code)
		}
	}
}

func TestDeliveriesAreRefused(t *testing.T) {
	h := restapi.New(&fake.Service{}, nil, restapi.Config{})
	r, w := httptest.NewRequest(http.MethodPost, "/pins/"+cidA.String(), nil), httptest.NewRecorder()
	r.Header.Set("webhook-signature", "v1,AAAA")
	if h.ServeHTTP(w, r); w.Code != http.StatusForbidden {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
