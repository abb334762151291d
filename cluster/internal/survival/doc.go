// Package survival finds out, on the leader, what the loss of each zone would do to writes and to pins, and raises
// an alert where a better layout exists (INV-ZONE). See docs/internals/decisions/zones.md.
package survival
