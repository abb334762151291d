package api

import "time"

// MaxDenyReason is the size limit of DenyRule.Reason, in bytes.
const MaxDenyReason = 1024

// ActionTakedown is the audit action, and the reason in pin.unpinned, with which an administrator removes
// the claims on a denied CID.
const ActionTakedown = "takedown"

// DenyRule stops every peer from serving and pinning a CID, in any version and with any codec.
type DenyRule struct {
	ID      string    `json:"id"` // SHA-256 of the CID's multihash; the audit log has it instead of the CID
	Cid     Cid       `json:"cid"`
	Reason  string    `json:"reason"` // shown only to administrators
	Created time.Time `json:"created"`
	Creator string    `json:"creator,omitempty"` // the user or token that added the rule
}

// Claimant describes one claim of a namespace on a CID.
type Claimant struct {
	Namespace string    `json:"namespace"`
	Cid       Cid       `json:"cid"`           // in the form in which it is pinned
	Key       string    `json:"key,omitempty"` // distinguishes the namespace's claims, such as Pinning Service API requests
	Name      string    `json:"name,omitempty"`
	Protected bool      `json:"protected"`
	Created   time.Time `json:"created"`
	Creator   string    `json:"creator,omitempty"`                     // the user or token that pinned it, if known
	InTrash   bool      `json:"in_trash,omitempty" codec:",omitempty"` // it was unpinned and can be restored
}

// Claimants lists the claims of all namespaces on the CIDs that have one multihash.
type Claimants struct {
	Cid    Cid        `json:"cid"`            // the requested CID
	Rule   *DenyRule  `json:"rule,omitempty"` // absent unless the CID is denied
	Claims []Claimant `json:"claims"`
}
