// Package remote implements contract.Node for an external node: a Kubo daemon, or another cluster's
// IPFS API proxy, reached through Kubo's RPC API. Lacks lists what such a node cannot do.
package remote
