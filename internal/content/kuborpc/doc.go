// Package kuborpc maps an HTTP request to a Kubo RPC command and decides whether the cluster
// handles it, the IPFS node handles it, or it is refused.
package kuborpc
