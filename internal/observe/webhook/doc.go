// Package webhook sends events to HTTP endpoints, signed as the Standard Webhooks specification describes.
//
// The leader runs a Dispatcher. For each webhook it follows the replicated event log from a replicated
// cursor, which passes an event only once it is delivered or stored as a failure. A new leader therefore
// repeats the last second of deliveries at most, and skips none. A Sender makes the requests, and a Filter
// keeps them out of the operator's network.
package webhook
