package ops

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Audit reads the audit log.
var Audit = operation.List[api.AuditQuery, api.AuditRecord]{
	Method: "GET", Path: "/audit", Scope: api.ScopeRead, Freshness: operation.ReadPoint,
	Summary: "Lists who changed what and when, oldest first. Without the scope `admin`, a token gets the records of its own namespace.",
	Example: "namespace=acme&limit=100",
	Params: param.List[api.AuditQuery]{
		param.Query("cid", param.Cid, func(r *api.AuditQuery) *api.Cid { return &r.Cid },
			"only records about this CID"),
		param.Query("namespace", namespaceOrAll, func(r *api.AuditQuery) *string { return &r.Namespace },
			"only records of this namespace, which may have been removed; default: all"),
		param.Query("token", param.Checked(api.ValidateTokenID), func(r *api.AuditQuery) *string { return &r.Token },
			"only changes made with the token of this ID"),
		param.Query("since", param.Time, func(r *api.AuditQuery) *time.Time { return &r.Since },
			"only records from this time on"),
		param.Query("after", param.Index, func(r *api.AuditQuery) *uint64 { return &r.After },
			"start after this log index, the `index` of the last record of the previous page"),
		param.Query("limit", param.Count, func(r *api.AuditQuery) *int { return &r.Limit },
			"stop after this many records and any others with the same `index`; default: no limit"),
	},
	Validate: func(q api.AuditQuery) error {
		if q.Token == "" {
			return nil
		}
		return api.ValidateTokenID(q.Token) // keeps a secret out of the URL
	},
}

// AuditEntry is the request of RecordAudit.
type AuditEntry struct{ Action, Detail string }

// RecordAudit writes to the audit log.
var RecordAudit = operation.Op[AuditEntry, operation.None]{
	Name: "Audit.Record", Roles: operation.Members, Since: api.NamespacesSince, Scope: route.AnyCredential,
	Summary: "Adds a record of the caller's action to the audit log.",
}
