// Package allocator chooses the peers that hold a pin's replicas, and explains its choices. It uses
// rendezvous hashing weighted by free space and spreads replicas across failure domains. Placement
// is a pure function of the peers and the request. See DESIGN.md.
package allocator
