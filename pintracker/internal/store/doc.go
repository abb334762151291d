// Package store persists the pin tracker's status records in Pebble, together with an index by
// status, the work queues and counters.
package store
