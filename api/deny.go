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
	// Name is /ipns/KEY or /ipns/DOMAIN if the rule denies a name. Cid then only identifies the rule.
	Name string `json:"name,omitempty" codec:",omitempty"`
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
	// Contains is set if the requested block is inside the pin, and is not its root.
	Contains bool `json:"contains,omitempty" codec:",omitempty"`
}

// Claimants lists the claims of all namespaces on the CIDs that have one multihash.
type Claimants struct {
	Cid    Cid        `json:"cid"`            // the requested CID
	Rule   *DenyRule  `json:"rule,omitempty"` // absent unless the CID is denied
	Claims []Claimant `json:"claims"`
}

// DenyTarget is the content at an address from an abuse report.
type DenyTarget struct {
	Path Path `json:"path"` // the address as an /ipfs or /ipns path
	Cid  Cid  `json:"cid"`  // the file or directory that is served there now
	// Name is /ipns/KEY or /ipns/DOMAIN if the address is that of an entire site.
	Name string `json:"name,omitempty"`
	// Owners are the namespaces that own the download link, or an IPNS name that leads to the content.
	Owners []string `json:"owners,omitempty"`
	// Parents are the recursive claims on the directories of the path.
	Parents []Claimant `json:"parents,omitempty"`
	// Warning says why the address may mean other content, if it may.
	Warning string `json:"warning,omitempty"`
}

// ClaimSearch is a progress report of the search for the pins that contain a block. The counts are totals.
type ClaimSearch struct {
	Claims   []Claimant `json:"claims,omitempty"` // found since the previous report
	Searched uint64     `json:"searched"`         // number of pins
	// Partial counts the pins that lack blocks which no peer has, as during a fetch. Their other blocks were searched.
	Partial uint64 `json:"partial"`
	// Failed counts the pins that may contain the block but could not be read, as while their holders are down.
	Failed  uint64 `json:"failed"`
	Problem string `json:"problem,omitempty"` // names a pin that has failed since the previous report, and the cause
	After   Cid    `json:"after,omitzero"`    // a search that starts after this pin continues this one, and retries the failed pins
	Done    bool   `json:"done"`              // set in the last report
}
