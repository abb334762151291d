// Package owner finds the user's pin to which a shard belongs, for messages and alerts.
package owner
