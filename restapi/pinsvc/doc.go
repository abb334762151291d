// Package pinsvc implements the IPFS Pinning Service API (version 1) on a cluster's pinset.
//
// The request ID of a pin is its CID. The pinset has one pin per CID, so a second request for a CID
// updates the first. Listing scans the pinset and keeps only the newest results in memory.
package pinsvc
