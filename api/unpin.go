package api

import "time"

// UnpinRequest is a request to remove a CID from the pinset.
type UnpinRequest struct {
	Cid       Cid
	RequestID string
	Force     bool `json:",omitempty"` // unpin even if the pin is protected
	// Revision, if not 0, makes the request fail with a conflict unless the pin has this revision. Such
	// a request is part of replacing a pin, so the guard against mass unpins does not apply.
	Revision uint64 `json:",omitempty"`
	// Confirm is the token from an error with CodeUnconfirmed, set when retrying that request.
	Confirm string `json:",omitempty"`
	// Claim, if set, is the key of the one claim to remove. Otherwise all of the namespace's claims on
	// the CID are removed.
	Claim *string `json:",omitempty"`
	// AnyProtects makes the removal of one claim need Force if any claim of the namespace on the CID is protected.
	AnyProtects bool `json:",omitempty" codec:",omitempty"`
	// After, if set, postpones the removal until the claim with this ID has as many trusted copies, or all
	// that it asks for, or is removed. Pinning the CID again cancels the removal.
	After *ClaimID `json:",omitempty"`
	// Fallback, with After, keeps the pin if that claim is removed first. It needs FallbackSince.
	Fallback bool `json:",omitempty" codec:",omitempty"`
	// Withdraw, with After, cancels the removal that waits for that claim. It needs FallbackSince.
	Withdraw bool   `json:",omitempty" codec:",omitempty"`
	By       Caller // the caller
	// TraceParent is the W3C trace context of a forwarded request, if it is traced. Only peers set it.
	TraceParent string `json:"-" codec:",omitempty"`
}

// UnpinPreview is the result of a dry run of an unpin.
type UnpinPreview struct {
	Pin       Pin  `json:"pin"`       // the pin that would be removed
	Protected bool `json:"protected"` // whether unpinning requires force
	// LastCopy is true if no other pin covers the content, so that the next GC would delete it
	// permanently; null if that is unknown. The pins of other namespaces count only for administrators.
	LastCopy *bool `json:"last_copy"`
	// KeptBy is another pin whose DAG contains the content.
	KeptBy *Cid `json:"kept_by,omitempty"`
	// KeeperPending is true if the outcome is unknown because another pin covers the content but is unfinished,
	// and a size limit may stop it. Only administrators get it.
	KeeperPending bool `json:"keeper_pending,omitempty"`
	// OtherNamespaces lists the other namespaces that pin the CID. Only administrators get it.
	OtherNamespaces []string `json:"other_namespaces,omitempty"`
	// OtherNames lists the names, besides that of Pin, under which the namespace pins the CID and which are removed too.
	OtherNames []string `json:"other_names,omitempty"`
	// TrashUntil is set if the pin would go to the trash, and is when it would leave it. The other fields then
	// describe what happens after that time.
	TrashUntil *time.Time `json:"trash_until,omitempty"`
	// TrashUnsure is true if the pin is pending, so that it skips the trash if its holders never completed it.
	TrashUnsure bool `json:"trash_unsure,omitempty"`

	Line int    `json:"-"` // line number in the bulk write
	Cid  Cid    `json:"-"` // the requested CID
	Err  *Error `json:"-"` // why the unpin would fail
}

// UnpinAccount is one user's recent unpins, as counted by the guard against accidental mass unpins.
// The leader shares it with the other peers so that it survives a leader change.
type UnpinAccount struct {
	By  Caller    // caller of the last unpin
	Net float64   // unpins minus the user's new pins; decays over time
	At  time.Time // when Net was last updated
	// Token confirms further unpins. It is empty until an unpin is refused, and expires once it has not
	// been issued or used for a while.
	Token   string    `json:",omitempty"`
	Used    time.Time // when Token was last issued or used
	Asked   time.Time // when unpins began to be refused; zero if they are allowed
	Refused uint64    `json:",omitempty"` // requests refused since Asked
	Meant   time.Time // end of the confirmed period, in which no unpin is refused
}

// UnpinsConfirmed says whose unpins were confirmed, and until when they need no further
// confirmation.
type UnpinsConfirmed struct {
	User  string    `json:"user"` // the user; empty for all unauthenticated clients
	From  string    `json:"from"` // address of the client that was last refused
	Until time.Time `json:"until"`
}
