// Package swarm is the cluster swarm: the private network in which the members of
// a cluster talk, who is let in, and where the others are.
package swarm
