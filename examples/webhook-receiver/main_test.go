package main

import (
	"log/slog"
	"net/http/httptest"
	"net/netip"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/webhook"
)

func TestOnlyAuthenticMessagesAreHandled(t *testing.T) {
	_, secret := webhook.NewCredentials()
	_, wrong := webhook.NewCredentials()
	verifier, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	handled := make(chan api.Event, 2)
	server := httptest.NewServer(receive(verifier, func(_ string, event api.Event) { handled <- event }))
	defer server.Close()
	loopback := webhook.Filter{Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}
	sender := webhook.NewSender(loopback, "test", slog.New(slog.DiscardHandler))
	defer sender.Close()
	for key, status := range map[string]int{secret: 204, wrong: 401} {
		attempt, err := sender.Test(t.Context(), api.StoredWebhook{Webhook: api.Webhook{URL: server.URL}, Key: key})
		if err != nil || attempt.Status != status {
			t.Errorf("%+v, %v; want status %d", attempt, err, status)
		}
	}
	if len(handled) != 1 || (<-handled).Type != api.EventWebhookTest {
		t.Error("expected exactly the authentic test message")
	}
}
