package api

import "time"

// AuditRecord says who changed what, and when.
type AuditRecord struct {
	Index     uint64    `json:"index"` // log index of the change
	Time      time.Time `json:"time"`
	Action    string    `json:"action"` // such as pin, unpin, expire, token_create or namespace_update
	Namespace string    `json:"namespace"`
	Cid       Cid       `json:"cid,omitzero"`
	Detail    string    `json:"detail,omitempty"` // the token, claim or request that the action concerns
	User      string    `json:"user,omitempty"`   // authenticated user; absent for tokens and anonymous callers
	Token     string    `json:"token,omitempty"`  // ID of the caller's token
	From      string    `json:"from,omitempty"`   // the caller's address
}

// AuditQuery selects the audit records that meet all of its conditions, oldest first.
type AuditQuery struct {
	Namespace string    // empty or AllNamespaces selects all
	Cid       Cid       // if defined, only records about this CID
	Token     string    // if set, only changes made with the token of this ID
	Since     time.Time // if set, only records from this time on
	After     uint64    // only records with a higher log index
	Limit     int       // stop at the end of the log entry that reaches this many records; 0 means no limit
	// Complete makes state.Pinset.Audit fail with gone if records after After have expired. The REST API ignores it.
	Complete bool `json:"-" codec:"-"`
}
