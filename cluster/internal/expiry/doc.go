// Package expiry removes, on the leader, what has outlived its purpose: expired pins, claims and API
// tokens, replaced claims, and old audit records.
package expiry
