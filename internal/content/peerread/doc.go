// Package peerread reads the blocks that the local node lacks, for downloads, the gateway and Kubo's
// commands. A Reader asks the cluster's members, and then the IPFS network if the caller allows that.
// Members.Service and MembersOnly adapt it to boxo, and a Cache keeps popular blocks between requests.
package peerread
