// Package mfstrees connects the keeper of a peer's MFS with the node's list of its trees, and with the peer's alerts.
package mfstrees
