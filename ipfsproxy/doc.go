// Package ipfsproxy serves Kubo's RPC API, so that an unmodified IPFS client pins into the cluster.
//
// The cluster handles the commands that add, pin, unpin, list pins or collect garbage, in Kubo's
// response formats. Other commands are forwarded to the peer's IPFS node, or refused if they would
// interfere with the cluster.
package ipfsproxy
