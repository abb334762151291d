// Package dhtsearch builds the routing of a public node, in which the delegated routers can change and a
// lookup of an IPNS record finishes in both the WAN and the LAN DHT.
//
// The dual DHT cancels one search as soon as the other has ended with a result. Both read the same local
// store, so a DHT without peers ends at once with the node's own copy, and a newer record is never found.
package dhtsearch
