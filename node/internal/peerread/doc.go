// Package peerread makes Kubo ask the cluster's members for a missing block before it uses bitswap,
// and lets a request read such blocks without storing them.
package peerread
