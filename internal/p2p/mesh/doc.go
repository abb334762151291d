// Package mesh keeps the members of a libp2p swarm connected across shared addresses, NAT, outages
// and changes of address. Both swarms use it. See docs/internals/decisions/connections.md.
package mesh
