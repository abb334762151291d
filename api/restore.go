package api

import "github.com/libp2p/go-libp2p/core/peer"

// RestoreState says what a cluster has of a CID that is to be restored from a backup.
type RestoreState struct {
	Cid     Cid       `json:"cid"`
	Denied  bool      `json:"denied,omitempty"`  // a deny rule names it
	Mode    PinMode   `json:"mode,omitempty"`    // absent if it is not pinned
	Copies  int       `json:"copies"`            // holders that have all its blocks
	Needed  int       `json:"needed"`            // copies with which it counts as pinned
	Pending int       `json:"pending,omitempty"` // holders that are fetching it, or have yet to start
	Holders []peer.ID `json:"holders,omitempty"` // the peers that it is allocated to
}

// RestoreResult is the outcome of one batch of a restore.
type RestoreResult struct {
	Changed   uint64           `json:"changed"`   // items that were stored
	Unchanged uint64           `json:"unchanged"` // items that the cluster already had
	Failed    []RestoreFailure `json:"failed,omitempty"`
	Warning   string           `json:"warning,omitempty"` // says why a pin has another form than it asks for
}

// RestoreFailure is an item that was not restored, or not completely.
type RestoreFailure struct {
	Cid       Cid    `json:"cid,omitzero"` // absent unless it is a pin
	Namespace string `json:"namespace,omitempty"`
	Key       string `json:"key,omitempty"` // of the claim
	Reason    Code   `json:"reason"`
	Message   string `json:"message"`
}
