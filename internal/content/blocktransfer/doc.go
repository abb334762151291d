// Package blocktransfer fetches blocks from other cluster members and serves blocks to them,
// verifying each received block against its CID. Package rpc carries the bytes.
package blocktransfer
