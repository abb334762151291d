// Package sickness decides which running peers work so much worse than the others that they should be avoided.
// Each peer measures itself (Local), the leader compares the reports (Judge), and requests consult the
// result (Table). See INV-SICK and docs/internals/decisions/sick-peers.md.
package sickness
