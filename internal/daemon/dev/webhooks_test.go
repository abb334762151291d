package dev

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// allowLoopback lets peers send webhooks to the test's own servers.
var allowLoopback = map[string]string{"CLUSTER_WEBHOOKS_ALLOW": "127.0.0.1"}

// withScopes returns a caller with other scopes in the same namespace.
func (c tenant) withScopes(scopes ...api.Scope) tenant {
	admin := connectAs(c.t, c.peer, api.Token{})
	return connectAs(c.t, c.peer, must(admin.CreateToken(c.t.Context(), api.Token{Namespace: c.token.Namespace, Scopes: api.NewScopes(scopes...)}))(c.t))
}

// webhookReceiver records the path, namespace and name of the events that it gets.
type webhookReceiver struct {
	*httptest.Server
	mu  sync.Mutex
	got []string
}

func newWebhookReceiver(t *testing.T) *webhookReceiver {
	receiver := &webhookReceiver{}
	receiver.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var message api.WebhookMessage
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			t.Error(err)
		}
		receiver.mu.Lock()
		defer receiver.mu.Unlock()
		receiver.got = append(receiver.got, fmt.Sprint(r.URL.Path, " ", message.Data.Namespace, " ", message.Data.Name))
	}))
	t.Cleanup(receiver.Close)
	return receiver
}

func (r *webhookReceiver) received() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(slices.Values(r.got))
}

func TestWebhooksOfNamespaces(t *testing.T) {
	receiver, ctx := newWebhookReceiver(t), t.Context()
	p := startPeersWith(t, 1, freeShift(t, 1), allowLoopback)[0]
	admin, a, b := connectAs(t, p, api.Token{}), newTenant(t, p, "a", api.NamespaceChange{}), newTenant(t, p, "b", api.NamespaceChange{})
	ofA, ofB := a.withScopes(api.ScopeRead, api.ScopeWebhook), b.withScopes(api.ScopeRead, api.ScopeWebhook)
	ofDefault := newTenant(t, p, api.DefaultNamespace, api.NamespaceChange{}).withScopes(api.ScopeRead, api.ScopeWebhook)
	accepted := []api.EventType{api.EventPinAccepted}
	hook := must(ofA.CreateWebhook(ctx, api.Webhook{URL: receiver.URL + "/a?key=private", Types: accepted}))(t)
	all := must(admin.CreateWebhook(ctx, api.Webhook{URL: receiver.URL + "/all", Types: accepted, AllNamespaces: true}))(t)

	for what, try := range map[string]func() (api.Webhook, error){
		"without webhook": func() (api.Webhook, error) { return a.CreateWebhook(ctx, api.Webhook{URL: receiver.URL}) },
		"without read": func() (api.Webhook, error) {
			return a.withScopes(api.ScopeWebhook).CreateWebhook(ctx, api.Webhook{URL: receiver.URL})
		},
		"other namespace": func() (api.Webhook, error) {
			return ofB.CreateWebhook(ctx, api.Webhook{URL: receiver.URL, Namespace: "a"})
		},
		"all namespaces": func() (api.Webhook, error) {
			return ofDefault.CreateWebhook(ctx, api.Webhook{URL: receiver.URL, AllNamespaces: true})
		},
		"alerts": func() (api.Webhook, error) {
			return ofDefault.CreateWebhook(ctx, api.Webhook{URL: receiver.URL, Types: api.EventTypes()})
		},
	} {
		_, err := try()
		wantCode(t, what, err, api.CodeForbidden)
	}
	for _, other := range []tenant{ofB, ofDefault} {
		other.cannotSee(hook.ID)
		other.cannotSee(all.ID)
	}

	must(b.Pin(ctx, rawCid(t, multihash.IDENTITY, 1), api.PinOptions{Name: "of b"}))(t)
	must(a.Pin(ctx, rawCid(t, multihash.IDENTITY, 1), api.PinOptions{Name: "of a"}))(t)
	eventually(t, "the deliveries are recorded", func() bool {
		return must(ofA.Webhook(ctx, hook.ID))(t).Status.Delivered > 0 && must(admin.Webhook(ctx, all.ID))(t).Status.Delivered > 1
	})
	if got, want := receiver.received(), []string{"/a a of a", "/all a of a", "/all b of b"}; !slices.Equal(got, want) {
		t.Errorf("received %q, want %q", got, want)
	}
	for path, want := range map[string]string{"/webhooks": hook.ID, "/webhooks/" + hook.ID: hook.ID, "/audit": "webhook_create",
		"/metrics": `holdfast_webhook_requests_total{result="delivered"} 3`} {
		_, body := admin.call(p.REST, "GET", path, "")
		if !strings.Contains(body, want) || strings.Contains(body, hook.Secret[6:]) || path == "/audit" && strings.Contains(body, "private") {
			t.Errorf("%s: %s", path, body)
		}
	}

	for range api.MaxWebhooks - 1 {
		must(ofA.CreateWebhook(ctx, api.Webhook{URL: receiver.URL, Types: []api.EventType{api.EventPinExpired}}))(t)
	}
	_, err := ofA.CreateWebhook(ctx, api.Webhook{URL: receiver.URL})
	wantCode(t, "one too many", err, api.CodeOverQuota)
	wantCode(t, "remove the namespace", admin.RemoveNamespace(ctx, "a", true), "")
	if left := must(collect(admin.Webhooks(ctx, "")))(t); len(left) != 1 || left[0].ID != all.ID {
		t.Errorf("webhooks after the removal: %+v", left)
	}
}

// cannotSee checks that the caller lists no webhooks, and that the one with the ID does not exist for it.
func (c tenant) cannotSee(id string) {
	ctx := c.t.Context()
	_, get := c.Webhook(ctx, id)
	_, test := c.TestWebhook(ctx, id)
	_, retry := c.RetryWebhook(ctx, id)
	_, failures := collect(c.WebhookFailures(ctx, id))
	for _, err := range []error{get, test, retry, failures, c.RemoveWebhook(ctx, id)} {
		wantCode(c.t, "another's webhook", err, api.CodeNotFound)
	}
	if listed := must(collect(c.Webhooks(ctx, "")))(c.t); len(listed) > 0 {
		c.t.Errorf("namespace %s lists %+v", c.token.Namespace, listed)
	}
}

// BenchmarkWebhooks makes two bulk writes of b.N pins on three peers: without a webhook, and with one whose
// receiver takes 50 ms. It reports the rate of deliveries, and the ratio of the two writes' durations.
func BenchmarkWebhooks(b *testing.B) {
	var received atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		backoff.Sleep(r.Context(), 50*time.Millisecond)
		received.Add(1)
	}))
	b.Cleanup(receiver.Close)
	c := newTenant(b, startPeersWith(b, 3, freeShift(b, 3), allowLoopback)[0], api.DefaultNamespace, api.NamespaceChange{})
	n, began := uint64(b.N), time.Now()
	c.pinMany(multihash.SHA2_256, 0, n)
	without := time.Since(began)

	must(c.withScopes(api.ScopeAdmin).CreateWebhook(b.Context(), api.Webhook{URL: receiver.URL, Types: []api.EventType{api.EventPinAccepted}}))(b)
	b.ResetTimer()
	c.pinMany(multihash.SHA2_256, n, n)
	with := b.Elapsed()
	eventually(b, "every event is delivered", func() bool { return received.Load() >= int64(n) })
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "deliveries/s")
	b.ReportMetric(float64(n)/with.Seconds(), "pins/s")
	b.ReportMetric(with.Seconds()/without.Seconds(), "with/without")
}
