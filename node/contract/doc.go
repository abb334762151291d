// Package contract defines the interfaces of a peer's IPFS node. The embedded node, package remote
// and package fake implement them.
package contract
