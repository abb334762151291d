package ops

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// SuspendRequest is the request of SuspendNamespace.
type SuspendRequest struct {
	Name, Reason string
	Since        time.Time // only for an import
}

// SuspendNamespace suspends a namespace.
var SuspendNamespace = operation.Op[SuspendRequest, api.Namespace]{
	Name: "Namespaces.Suspend", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "POST", Path: "/namespaces/{name}/suspend", Scope: api.ScopeAdmin, Audited: true, Strict: true,
	Summary: "Makes every peer refuse the tokens, upload URLs and download links of a namespace. Its content is kept.",
	Params: param.List[SuspendRequest]{
		param.Path("name", namespaceName, func(r *SuspendRequest) *string { return &r.Name }),
		param.Query("reason", param.Text, func(r *SuspendRequest) *string { return &r.Reason },
			"up to 255 bytes, shown to the holders of its tokens (required)"),
	},
	Validate: func(r SuspendRequest) error { return api.ValidateSuspensionReason(r.Reason) },
	Errors:   route.WithCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeUnsupported), Example: "reason=unpaid",
	Sample: api.Namespace{Name: "acme", Suspension: api.Suspension{Since: time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC), Reason: "unpaid"}},
}

// ResumeNamespace ends the suspension of a namespace.
var ResumeNamespace = operation.Op[string, api.Namespace]{
	Name: "Namespaces.Resume", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "POST", Path: "/namespaces/{name}/resume", Scope: api.ScopeAdmin, Audited: true, Strict: true,
	Summary: "Ends the suspension of a namespace, if it has one.",
	Params:  param.List[string]{param.Path("name", namespaceName, param.Whole)},
	Errors:  SuspendNamespace.Errors, Sample: api.Namespace{Name: "acme"},
}

// SuspendSites suspends a namespace and takes its sites offline. An older leader would ignore a parameter of
// SuspendNamespace.
var SuspendSites = operation.Op[SuspendRequest, api.Namespace]{
	Name: "Namespaces.SuspendSites", Roles: operation.Members, Since: takedownsSince,
	Method: "POST", Path: "/namespaces/{name}/suspend-sites", Scope: api.ScopeAdmin, Audited: true, Strict: true,
	Summary: "Suspends a namespace, and makes every gateway refuse its sites until it is resumed.",
	Params:  SuspendNamespace.Params, Validate: SuspendNamespace.Validate, Errors: SuspendNamespace.Errors, Example: "reason=phishing",
	Sample: api.Namespace{Name: "acme",
		Suspension: api.Suspension{Since: SuspendNamespace.Sample.Suspension.Since, Reason: "phishing", SitesOffline: true}},
}
