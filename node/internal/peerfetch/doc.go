// Package peerfetch fetches blocks directly from the cluster members that hold a pin, which is
// faster than bitswap, and from the operator's source gateways. It chooses among them and avoids
// those that are slow or failing.
package peerfetch
