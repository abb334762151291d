package telemetry

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Webhooks describes the deliveries that this peer has made as leader.
type Webhooks struct {
	Delivered, Failed uint64 // requests
	Abandoned         uint64 // messages
	Gaps              uint64
	RequestTime       time.Duration

	States   map[api.WebhookState]int // number of webhooks
	Retrying int                      // messages
	Lag      time.Duration
}

var webhooks part[Webhooks] = func(s Snapshot) *Webhooks { return s.Webhooks }

var webhookDefs = []metricDef{
	{"holdfast_webhooks", gauge, "Webhooks by state: active, failing or disabled. 0 unless this peer is the leader.", []string{"state"},
		webhooks.each(func(w *Webhooks, emit emit) {
			for _, state := range []api.WebhookState{api.WebhookActive, api.WebhookFailing, api.WebhookDisabled} {
				emit(float64(w.States[state]), string(state))
			}
		})},
	{"holdfast_webhook_requests_total", counter, "Requests that this peer, as leader, sent to webhooks, by result: delivered or failed.", []string{"result"},
		webhooks.each(func(w *Webhooks, emit emit) {
			emit(float64(w.Delivered), "delivered")
			emit(float64(w.Failed), "failed")
		})},
	{"holdfast_webhook_request_seconds_total", counter, "Total duration of the requests to webhooks.", nil,
		webhooks.value(func(w *Webhooks) float64 { return w.RequestTime.Seconds() })},
	{"holdfast_webhook_retrying_messages", gauge, "Failed messages that will be sent again. 0 unless this peer is the leader.", nil,
		webhooks.value(func(w *Webhooks) float64 { return float64(w.Retrying) })},
	{"holdfast_webhook_abandoned_messages_total", counter, "Messages whose last retry failed.", nil,
		webhooks.value(func(w *Webhooks) float64 { return float64(w.Abandoned) })},
	{"holdfast_webhook_gaps_total", counter, "Times that events left the event log before they were sent to a webhook.", nil,
		webhooks.value(func(w *Webhooks) float64 { return float64(w.Gaps) })},
	{"holdfast_webhook_lag_seconds", gauge, "Age of the oldest event that waits to be sent to an active webhook.", nil,
		webhooks.value(func(w *Webhooks) float64 { return w.Lag.Seconds() })},
}
