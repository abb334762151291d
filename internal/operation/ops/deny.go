package ops

import (
	"cmp"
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

func (r DenyRequest) validate() error { return cmp.Or(validateDenyReason(r.Reason), requireCid(r.Cid)) }

func validateDenyReason(reason string) error {
	switch {
	case strings.TrimSpace(reason) == "":
		return api.Errorf(api.CodeInvalid, "a deny rule needs a reason, such as the number of the complaint")
	case len(reason) > api.MaxDenyReason || !utf8.ValidString(reason) || strings.ContainsFunc(reason, unicode.IsControl):
		return api.Errorf(api.CodeInvalid, "the reason must be one line of UTF-8 text with at most %d bytes", api.MaxDenyReason)
	}
	return nil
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

// takedownsSince is the command version from which every peer applies rules for names, and refuses offline sites.
const takedownsSince = api.PromisesSince

// DenyNameRequest is the request of DenyName.
type DenyNameRequest struct{ Name, Reason string }

// DenyName stores a deny rule for a name.
var DenyName = operation.Op[DenyNameRequest, api.DenyRule]{
	Name: "Deny.AddName", Roles: operation.Members, Since: takedownsSince,
	Method: "POST", Path: "/deny-name", Scope: api.ScopeAdmin, Audited: true, Strict: true,
	Summary: "Stops every peer from serving an IPNS name, a domain or a directory below one, whatever it points to. Remove the rule by its cid.",
	Params: param.List[DenyNameRequest]{
		param.Query("name", param.Text, func(r *DenyNameRequest) *string { return &r.Name }, "an IPNS key or a domain, with or without a path (required)"),
		param.Query("reason", param.Text, func(r *DenyNameRequest) *string { return &r.Reason }, "why; only administrators see it (required)"),
	},
	Validate: func(r DenyNameRequest) error {
		name, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(r.Name, "ipns://"), "/ipns/"), "/") // the handler checks the path
		_, err := api.ParseIPNSName(name)
		return cmp.Or(err, validateDenyReason(r.Reason))
	},
	Errors: Deny.Errors, Example: "name=shop.example&reason=phishing",
	Sample: api.DenyRule{ID: Deny.Sample.ID, Cid: deniedSample, Name: "/ipns/shop.example", Reason: "phishing"},
}

// DenyTarget resolves a reported address.
var DenyTarget = operation.Op[string, api.DenyTarget]{
	Method: "GET", Path: "/deny-target", Scope: api.ScopeAdmin, Freshness: operation.ReadPoint, NoStore: true,
	Summary: "Finds the content at an address from an abuse report, also if it is denied. The address is not requested.",
	Params:  param.List[string]{param.Query("address", param.Text, param.Whole, "a URL, IPNS name, domain or path (required)")},
	Errors:  []api.Code{api.CodeNotFound, api.CodeUnavailable}, Example: "address=shop.example/setup.exe",
	Sample: api.DenyTarget{Path: "/ipns/shop.example/setup.exe", Cid: deniedSample, Owners: []string{"acme"}},
}

// SearchClaimsRequest is the request of SearchClaims.
type SearchClaimsRequest struct{ Cid, After api.Cid }

// SearchClaims lists the pins that contain a block.
var SearchClaims = operation.List[SearchClaimsRequest, api.ClaimSearch]{
	Method: "GET", Path: "/claims/{cid}/search", Scope: api.ScopeAdmin, Freshness: operation.ReadPoint,
	Summary: "Searches the pins of all namespaces for a block below their root. It reports its progress at least once a second.",
	Params: param.List[SearchClaimsRequest]{
		param.Path("cid", param.Cid, func(r *SearchClaimsRequest) *api.Cid { return &r.Cid }),
		param.Query("after", param.Cid, func(r *SearchClaimsRequest) *api.Cid { return &r.After }, "continue after this pin"),
	},
	Validate: func(r SearchClaimsRequest) error { return requireCid(r.Cid) },
	Sample:   api.ClaimSearch{Claims: []api.Claimant{{Namespace: "acme", Cid: deniedSample, Name: "www", Contains: true}}, Searched: 120},
}
