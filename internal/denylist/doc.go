// Package denylist knows what a peer does not serve, from files in the compact
// denylist format of the IPFS specifications.
package denylist
