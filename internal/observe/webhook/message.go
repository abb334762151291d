package webhook

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// NewCredentials returns a random webhook ID and signing secret.
func NewCredentials() (id, secret string) {
	var random [8 + 32]byte
	_, _ = rand.Read(random[:]) // never fails (crypto/rand)
	return hex.EncodeToString(random[:8]), "whsec_" + base64.StdEncoding.EncodeToString(random[8:])
}

// messageID returns the webhook-id of an event. It is the same on every peer, and sorts like the event's ID.
func messageID(e *api.Event) string {
	if e.Type == api.EventWebhookGap { // it has the ID of the last event in the gap
		return "msg_" + e.ID.String() + "_gap"
	}
	return "msg_" + e.ID.String()
}

// messageBody returns the request body for an event.
func messageBody(e *api.Event) ([]byte, error) {
	return json.Marshal(api.WebhookMessage{Type: e.Type, Timestamp: e.Time, Data: *e})
}

// gapEvent reports that the event log no longer has the events from after to until, which may have been
// for the webhook.
func gapEvent(webhook api.Webhook, after, until api.EventID, now time.Time) api.Event {
	return api.Event{ID: until, Type: api.EventWebhookGap, Time: now.UTC().Truncate(time.Second), Namespace: webhook.Namespace,
		Message: fmt.Sprintf("the events after %s up to %s left the event log before they were sent; "+
			"list the pins to find out what changed", after, until)}
}

// testEvent is the event of a test message. It is not in the event log, so it has no ID.
func testEvent(webhook api.Webhook, now time.Time) api.Event {
	return api.Event{Type: api.EventWebhookTest, Time: now.UTC().Truncate(time.Second), Namespace: webhook.Namespace,
		Message: "test of webhook " + webhook.ID}
}
