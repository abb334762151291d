// Package gateway implements the IPFS HTTP gateway specifications on top of boxo. It serves the
// node's own blocks and those of a per-request source, such as other cluster peers, and applies the
// denylists.
package gateway
