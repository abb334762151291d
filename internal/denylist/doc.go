// Package denylist decides which content a peer refuses to serve. It reads files in the IPFS
// compact denylist format and reloads them when they change.
package denylist
