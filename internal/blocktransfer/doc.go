// Package blocktransfer reads blocks that this peer does not have from the cluster's other peers.
package blocktransfer
