package ops

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// DenyRequest is the request of Deny.
type DenyRequest struct {
	Cid    api.Cid
	Reason string
}

func (r DenyRequest) validate() error {
	switch {
	case strings.TrimSpace(r.Reason) == "":
		return api.Errorf(api.CodeInvalid, "a deny rule needs a reason, such as the number of the complaint")
	case len(r.Reason) > api.MaxDenyReason || !utf8.ValidString(r.Reason) || strings.ContainsFunc(r.Reason, unicode.IsControl):
		return api.Errorf(api.CodeInvalid, "the reason must be one line of UTF-8 text with at most %d bytes", api.MaxDenyReason)
	}
	return requireCid(r.Cid)
}

func requireCid(c api.Cid) error {
	if !c.Defined() {
		return api.Errorf(api.CodeInvalid, "a CID is required")
	}
	return nil
}

var (
	deniedCid       = param.List[api.Cid]{param.Path("cid", param.Cid, param.Whole)}
	deniedSample, _ = api.DecodeCid("bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq")
)

// Deny stores a deny rule.
var Deny = operation.Op[DenyRequest, api.DenyRule]{
	Name: "Deny.Add", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "POST", Path: "/denylist/{cid}", Scope: api.ScopeAdmin, Audited: true, Strict: true,
	Summary: "Stops every peer from serving and pinning a CID, or changes the reason of its rule. Existing pins stay.",
	Params: param.List[DenyRequest]{
		param.Path("cid", param.Cid, func(r *DenyRequest) *api.Cid { return &r.Cid }),
		param.Query("reason", param.Text, func(r *DenyRequest) *string { return &r.Reason }, "why; only administrators see it (required)"),
	},
	Validate: DenyRequest.validate,
	Errors:   route.WithCodes(route.WriteErrors, api.CodeUnsupported, api.CodeOverQuota), Example: "reason=malware",
	Sample: api.DenyRule{ID: "8303f770736d5856a269f713c6ed79ed1217ee0bf60fd0d7547a2b8dbc0baa9a", Cid: deniedSample, Reason: "malware"},
}

// DenyRules lists the deny rules.
var DenyRules = operation.List[operation.None, api.DenyRule]{
	Method: "GET", Path: "/denylist", Scope: api.ScopeAdmin, Freshness: operation.ReadPoint,
	Summary: "Lists the cluster's deny rules, newest first.", Sample: Deny.Sample,
}

// RemoveDenyRule removes a deny rule.
var RemoveDenyRule = operation.Op[api.Cid, operation.None]{
	Method: "DELETE", Path: "/denylist/{cid}", Scope: api.ScopeAdmin, Audited: true, Strict: true, Retry: operation.Removal,
	Summary: "Removes the rule that denies a CID.",
	Params:  deniedCid, Validate: requireCid, Errors: route.WithCodes(route.WriteErrors, api.CodeNotFound),
}

// Claimants lists who pins a CID.
var Claimants = operation.Op[api.Cid, api.Claimants]{
	Method: "GET", Path: "/claims/{cid}", Scope: api.ScopeAdmin, Freshness: operation.ReadPoint,
	Summary: "Lists the claims of all namespaces on a CID, in any version and with any codec. It is the preview of their removal.",
	Params:  deniedCid, Validate: requireCid,
	Sample: api.Claimants{Cid: deniedSample, Rule: &Deny.Sample, Claims: []api.Claimant{{Namespace: "acme", Cid: deniedSample, Name: "setup.exe"}}},
}

// RemoveClaims unpins a denied CID for everyone.
var RemoveClaims = operation.Op[api.Cid, api.Claimants]{
	Name: "Deny.RemoveClaims", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "DELETE", Path: "/claims/{cid}", Scope: api.ScopeAdmin, Audited: true, Strict: true,
	Summary: "Removes all claims on a denied CID, also protected ones, and returns those that this attempt removed.",
	Params:  deniedCid, Validate: requireCid, Errors: route.WithCodes(route.WriteErrors, api.CodeUnsupported), Sample: Claimants.Sample,
}
