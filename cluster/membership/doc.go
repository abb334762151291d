// Package membership manages the cluster's members and voters: bootstrap, join tokens, joining,
// roles, leadership transfer and removal. Members accepts requests on any peer and forwards them to
// the leader's Seats, the membership controller. See docs/internals/decisions/membership.md.
package membership
