// Package peerfetch fetches blocks directly from the cluster members that hold a pin, which is
// faster than bitswap. It chooses the members and avoids those that are slow or failing.
package peerfetch
