// Package routing serves the read-only part of the Delegated Routing V1 HTTP API. It answers from
// this peer's pinset, its view of the other peers and its IPNS records, and calls no other peer.
package routing
