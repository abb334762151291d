// Package eventfeed sends the event log to many subscribers as server-sent events. It reads and encodes each
// new event once, and keeps no queue per subscriber: one that falls behind reads the log by itself. See
// docs/internals/decisions/events.md.
package eventfeed
