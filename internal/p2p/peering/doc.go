// Package peering keeps the members' IPFS nodes connected, and detects a node that is isolated.
package peering
