package ops

import (
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var (
	followErrors = route.WithCodes(route.TargetErrors, api.CodeUnsupported)

	ipnsName = param.Type[string]{Parse: api.ParseIPNSName, Format: func(name string) string { return strings.TrimPrefix(name, "/ipns/") }}
	byFollow = param.List[string]{param.Path("follow", ipnsName, param.Whole)}

	versionCount = param.Integer.Where("at least 1", func(n int) bool { return n != 0 })
	wholeSeconds = param.Duration.Where("a whole number of seconds, such as 90s", func(d time.Duration) bool { return d%time.Second == 0 })
	seconds      = param.Convert(wholeSeconds,
		func(d time.Duration) int64 { return int64(d / time.Second) },
		func(n int64) time.Duration { return time.Duration(n) * time.Second })
)

// AddFollow follows a name.
var AddFollow = operation.Op[api.FollowSpec, api.Follow]{
	Method: "POST", Path: "/follows/ipns/{follow}", Scope: api.ScopePin, Reach: route.OneNamespace,
	Summary: "Follows an IPNS key or a DNSLink domain, or changes the given settings of its follow. The pin options apply to each version; " +
		"`mode`, expiry, `protect`, `pin-update`, `shard`, `erasure` and `user-allocations` are refused. It succeeds even if the name does not resolve yet.",
	Errors: route.WithCodes(followErrors, api.CodeNotEnoughPeers, api.CodeOverQuota), Example: "keep=3&max-size=10GiB",
	Params: param.List[api.FollowSpec]{
		param.Path("follow", ipnsName, func(r *api.FollowSpec) *string { return &r.Name }),
		param.Query("keep", versionCount, func(r *api.FollowSpec) *int { return &r.Keep },
			"complete versions that stay pinned, from 1 to 100; default: as before, at first 1"),
		param.Query("interval", seconds, func(r *api.FollowSpec) *int64 { return &r.IntervalSeconds },
			"time between checks, at most `24h`; default: as before, at first `5m`; below `1m` needs the scope `admin`"),
		param.Query("pinset", param.Bool, func(r *api.FollowSpec) *bool { return &r.Pinset },
			"the name points to a published pinset; pin its entries, up to `max-size` in all"),
		param.Within(func(r *api.FollowSpec) *api.PinOptions { return &r.Options }, unshardedOptions(PinOptions)),
		param.Within(func(r *api.FollowSpec) *api.Reset { return &r.Reset }, Reset...),
	},
}

// Follows lists the follows.
var Follows = operation.List[operation.None, api.Follow]{
	Method: "GET", Path: "/follows", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the followed names with their versions and last errors.",
}

// Follow returns a follow by name.
var Follow = operation.Op[string, api.Follow]{
	Method: "GET", Path: "/follows/ipns/{follow}", Scope: api.ScopeRead, Reach: route.OneNamespace, Freshness: operation.ReadPoint,
	Summary: "Returns the follow of a name.",
	Errors:  []api.Code{api.CodeNotFound, api.CodeUnsupported},
	Params:  byFollow,
}

// CheckFollow resolves a name now.
var CheckFollow = operation.Op[string, api.Follow]{
	Method: "POST", Path: "/follows/ipns/{follow}/check", Scope: api.ScopePin, Reach: route.OneNamespace,
	Summary: "Resolves a followed name now. If that fails, the response is 200 with the state `failing`. " +
		"If it takes over 20 seconds, it continues, and the state is `resolving`.",
	Errors: route.WithCodes(followErrors, api.CodeRateLimited),
	Params: byFollow,
}

// FollowRemoval is the request of RemoveFollow.
type FollowRemoval struct {
	Name     string
	KeepPins bool
}

// RemoveFollow ends a follow.
var RemoveFollow = operation.Op[FollowRemoval, operation.None]{
	Method: "DELETE", Path: "/follows/ipns/{follow}", Scope: api.ScopeUnpin, Reach: route.OneNamespace,
	Summary: "Stops following a name and unpins its versions. Other pins of the same CIDs stay.",
	Errors:  followErrors,
	Strict:  true, // a misspelled keep-pins must not unpin
	Retry:   operation.Removal,
	Params: param.List[FollowRemoval]{
		param.Path("follow", ipnsName, func(r *FollowRemoval) *string { return &r.Name }),
		param.Query("keep-pins", param.Bool, func(r *FollowRemoval) *bool { return &r.KeepPins },
			"leave the versions pinned"),
	},
}

// FollowSteps are the leader's parts of the operations above. The receiving peer builds the responses from its
// own pinset, so that reads also work without a leader.
var FollowSteps = map[api.FollowOp]operation.Op[api.FollowRequest, api.FollowResult]{
	api.FollowOpAdd: {Name: "Follows.Add", Roles: operation.Members, Since: api.EventsSince, Scope: AddFollow.Scope, Reach: route.OneNamespace,
		Summary: "Stores a follow and starts its first check.", ReadBack: true},
	api.FollowOpCheck: {Name: "Follows.Check", Roles: operation.Members, Since: api.EventsSince, Scope: CheckFollow.Scope, Reach: route.OneNamespace,
		Summary: "Resolves a followed name.", ReadBack: true},
	api.FollowOpRemove: {Name: "Follows.Remove", Roles: operation.Members, Since: api.EventsSince, Scope: RemoveFollow.Scope, Reach: route.OneNamespace,
		Summary: "Ends a follow."},
	api.FollowOpHealth: {Name: "Follows.Health", Roles: operation.Members, ReadOnly: true, Scope: Follows.Scope, Reach: route.AnyNamespace,
		Summary: "Returns the results of the latest checks."},
}
