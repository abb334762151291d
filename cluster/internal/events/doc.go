// Package events records, on the leader, the events that do not follow from the Raft log: the outcomes
// of accepted pins, and the changes of peers, alerts and repairs. See docs/internals/decisions/events.md.
package events
