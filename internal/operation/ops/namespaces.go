package ops

import (
	"cmp"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
)

// NamespaceRequest creates or changes a namespace.
type NamespaceRequest struct {
	Name    string
	Change  api.NamespaceChange
	Created time.Time        // only for ImportNamespace
	Days    []api.DailyUsage // only for ImportNamespace
}

var namespaceName = param.Checked(api.ValidateNamespace)

var namespaceParams = param.List[NamespaceRequest]{
	param.Path("name", namespaceName, func(r *NamespaceRequest) *string { return &r.Name }),
	param.Shared("namespace settings",
		param.Query("max-bytes", param.Optional(param.Size), func(r *NamespaceRequest) **uint64 { return &r.Change.MaxBytes },
			"limit on the size of all pins, such as `10GiB`, not counting replicas; 0: none"),
		param.Query("max-pins", limit[uint64](), func(r *NamespaceRequest) **uint64 { return &r.Change.MaxPins },
			"limit on the number of pins; 0: none"),
		param.Query("max-pending", limit[uint64](), func(r *NamespaceRequest) **uint64 { return &r.Change.MaxPending },
			"limit on the pins whose content is not complete yet; 0: none"),
		param.Query("max-rate", limit[uint32](), func(r *NamespaceRequest) **uint32 { return &r.Change.MaxRate },
			"limit on the requests per second on each peer; 0: none"),
		param.Query("max-replication", limit[uint32](), func(r *NamespaceRequest) **uint32 { return &r.Change.MaxReplication },
			"limit on the replication factor of a pin; 0: none"),
		param.Query("unpin-guard", param.Optional(param.Bool), func(r *NamespaceRequest) **bool { return &r.Change.UnpinGuard },
			"require confirmation of mass unpins"),
		param.Query("trash", trashRetention, func(r *NamespaceRequest) **uint64 { return &r.Change.TrashSeconds },
			"keep unpinned pins in the [trash](../guides/trash.md) for this long, such as `7d`; 0: no trash"),
		param.Query("erasure", defaultErasure, func(r *NamespaceRequest) **api.Erasure { return &r.Change.Erasure },
			"erasure code for large new pins, such as `4+2`, or `off`. `default` has only the erasure settings and `trash`"),
		param.Query("erasure-min-size", param.Optional(param.Size), func(r *NamespaceRequest) **uint64 { return &r.Change.ErasureMinSize },
			"size from which `erasure` applies; 0: `64MiB`"),
		param.Query("erasure-allowed", allowedErasure, func(r *NamespaceRequest) **string { return &r.Change.ErasureAllowed },
			"other codes that tokens without the scope `admin` may ask for, such as `4+2,8+3`, or `none` or `any`"),
	),
}

var defaultErasure = param.Type[*api.Erasure]{Kind: param.Text.Kind, Parse: ParseDefaultErasure, Format: func(code *api.Erasure) string {
	if code == nil {
		return ""
	}
	return string(cmp.Or(*code, api.ErasureOff))
}}

// ParseDefaultErasure reads the erasure code of a namespace, which may be "off".
func ParseDefaultErasure(text string) (*api.Erasure, error) {
	if text == string(api.ErasureOff) {
		return new(api.ErasureOff), nil
	}
	code, err := api.ParseErasure(text)
	return &code, err
}

var allowedErasure = param.Type[*string]{Kind: param.Text.Kind,
	Parse: func(text string) (*string, error) {
		codes, err := defaultcode.ParseAllowed(text)
		return &codes, err
	},
	Format: func(codes *string) string {
		if codes == nil {
			return ""
		}
		return cmp.Or(*codes, api.AnyErasure)
	}}

// limit is one limit of a quota.
func limit[T uint32 | uint64]() param.Type[*T] {
	return param.Optional(param.Unsigned[T](fmt.Sprintf("a number from 1 to %d, or 0 for no limit", ^T(0))))
}

// Namespaces lists the namespaces.
var Namespaces = operation.List[operation.None, api.Namespace]{
	Method: "GET", Path: "/namespaces", Scope: api.ScopeRead, Freshness: operation.ReadPoint,
	Summary: "Lists the namespaces by name, with their quotas and usage. Without the scope `admin`, a token gets only its own.",
}

// Namespace returns a namespace by name.
var Namespace = operation.Op[string, api.Namespace]{
	Method: "GET", Path: "/namespaces/{name}", Scope: api.ScopeRead, Freshness: operation.ReadPoint,
	Summary: "Returns a namespace with its quota and usage. Without the scope `admin`, a token can read only its own.",
	Errors:  []api.Code{api.CodeNotFound},
	Params:  param.List[string]{param.Path("name", namespaceName, param.Whole)},
}

// CreateNamespace creates a namespace.
var CreateNamespace = operation.Op[NamespaceRequest, api.Namespace]{
	Method: "POST", Path: "/namespaces/{name}", Scope: api.ScopeAdmin, Audited: true,
	Summary: "Creates a namespace, or fails if the name is taken. Without settings it has no limits and no unpin guard. " +
		"See [namespaces](../guides/namespaces.md).",
	Errors: route.WithCodes(tenancyWriteErrors, api.CodeConflict, api.CodeUnsupported, api.CodeNotEnoughPeers), Example: "max-bytes=10GiB&max-pending=100",
	Name: "Namespaces.Create", Roles: operation.Members, Since: api.NamespacesSince, Certain: []api.Code{api.CodeConflict},
	Params: namespaceParams, Strict: true, Retry: operation.Never, Warning: NamespaceWarning,
}

// UpdateNamespace changes a namespace.
var UpdateNamespace = operation.Op[NamespaceRequest, api.Namespace]{
	Method: "PATCH", Path: "/namespaces/{name}", Scope: api.ScopeAdmin, Audited: true,
	Summary: "Changes the given settings of a namespace. A limit below the current usage removes no pins.",
	Errors:  route.WithCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeUnsupported, api.CodeNotEnoughPeers), Example: "max-bytes=10GiB",
	Name: "Namespaces.Update", Roles: operation.Members, Since: api.NamespacesSince,
	Params: namespaceParams, Strict: true, Warning: NamespaceWarning,
}

// NamespaceWarning names a setting of a request that has no effect in the resulting namespace, or returns "".
func NamespaceWarning(req NamespaceRequest, result api.Namespace) string {
	if size := req.Change.ErasureMinSize; size == nil || *size == 0 || result.Erasure != "" {
		return ""
	}
	return fmt.Sprintf("erasure-min-size has no effect until the namespace %s has an erasure code; set erasure too, such as 4+2", result.Name)
}

// ImportNamespace restores a namespace.
var ImportNamespace = operation.Op[NamespaceRequest, api.Namespace]{
	Name: "Namespaces.Import", Roles: operation.Members, Since: api.NamespacesSince, Scope: api.ScopeAdmin,
	Summary: "Creates or updates a namespace from a backup.",
}

// NamespaceRemoval is the request of RemoveNamespace.
type NamespaceRemoval struct {
	Name  string
	Force bool `codec:"-"` // the receiving peer empties the namespace, which can take longer than a call to the leader may
}

// RemoveNamespace removes a namespace.
var RemoveNamespace = operation.Op[NamespaceRemoval, operation.None]{
	Method: "DELETE", Path: "/namespaces/{name}", Scope: api.ScopeAdmin, Audited: true,
	Summary: "Removes a namespace that has no pins, with its tokens, webhooks and usage history.",
	Errors:  route.WithCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeConflict),
	Name:    "Namespaces.Remove", Roles: operation.Members, Since: api.NamespacesSince, Certain: []api.Code{api.CodeConflict},
	Strict: true, // ignoring an unknown parameter such as dry-run would really remove the namespace
	Retry:  operation.Removal,
	Params: param.List[NamespaceRemoval]{
		param.Path("name", namespaceName, func(r *NamespaceRemoval) *string { return &r.Name }),
		param.Query("force", param.Bool, func(r *NamespaceRemoval) *bool { return &r.Force },
			"first unpin everything in the namespace"),
	},
}

// ReportRequest selects usage reports.
type ReportRequest struct {
	Namespace string
	Since     time.Time
	Format    string
	GBMonths  bool
	Month     string
	Traffic   bool
}

var reportParams = param.Shared("usage report parameters",
	param.Query("since", param.Time, func(r *ReportRequest) *time.Time { return &r.Since },
		"start with the day (UTC) of this time; default: the first recorded day"),
	param.Query("format", param.OneOf("json", "csv"), func(r *ReportRequest) *string { return &r.Format },
		"`json`, or `csv` with the columns `namespace`, `day` and `byte_hours`; default: `json`"),
	param.Query("gb-months", param.Bool, func(r *ReportRequest) *bool { return &r.GBMonths },
		"add the column `gb_months` to CSV; JSON always has it"),
	param.Query("month", param.Checked(CheckMonth), func(r *ReportRequest) *string { return &r.Month },
		"only this calendar month (UTC), such as `2030-01`; not with `since`"),
	param.Query("traffic", param.Bool, func(r *ReportRequest) *bool { return &r.Traffic },
		"add `gb_months` and the [bytes served](usage.md#traffic) to CSV; JSON always has them. "+
			"An administrator's list then ends with the traffic of `default` and `(unattributed)`"),
)

// UsageReport returns the usage of one namespace.
var UsageReport = operation.Op[ReportRequest, api.UsageReport]{
	Method: "GET", Path: "/namespaces/{name}/usage", Scope: api.ScopeRead, Freshness: operation.ReadPoint,
	Summary: "Returns the usage of a namespace, with byte-hours and bytes served per day. Without the scope `admin`, a token can read only its own.",
	Errors:  []api.Code{api.CodeNotFound}, Example: "since=2026-11-01",
	Params:   param.List[ReportRequest]{param.Path("name", namespaceName, func(r *ReportRequest) *string { return &r.Namespace }), reportParams},
	Validate: checkReport,
}

// UsageReports lists the usage of all namespaces.
var UsageReports = operation.List[ReportRequest, api.UsageReport]{
	Method: "GET", Path: "/usage/namespaces", Scope: api.ScopeRead, Freshness: operation.ReadPoint,
	Summary: "Lists the usage of every namespace but `default`, for a billing run. " +
		"Without the scope `admin`, a token gets only its own.",
	Example:  "since=2026-11-01",
	Params:   param.List[ReportRequest]{reportParams},
	Validate: checkReport,
}
