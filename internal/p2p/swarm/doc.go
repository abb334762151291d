// Package swarm runs the cluster swarm, the private libp2p network of a cluster's members. It
// decides who counts as a member, limits non-members, and keeps members connected.
package swarm
