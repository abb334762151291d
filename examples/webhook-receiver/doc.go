// Webhook-receiver verifies the webhook deliveries of a cluster and prints their events.
//
//	WEBHOOK_SECRET=whsec_... go run ./examples/webhook-receiver -listen 127.0.0.1:8000
//
// See docs/guides/webhooks.md.
package main
