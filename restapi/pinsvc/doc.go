// Package pinsvc implements the IPFS Pinning Service API (version 1) on a cluster's pinset.
//
// Each pin request is stored as a claim (api.Claim) with its own request ID, so a CID can have
// several. In a cluster that does not support claims yet, the request ID is the CID, and a second
// request for a CID updates the first. Listing keeps only the newest results in memory.
package pinsvc
