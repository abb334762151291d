package ops

import (
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var (
	manifest = param.Type[api.Cid]{Parse: api.ParseOrbitDBAddress,
		Format: func(c api.Cid) string { return strings.TrimPrefix(api.OrbitDBAddress(c), "/orbitdb/") }}
	heads = param.Commas(route.Names, param.Cid)
)

// PinOrbitDB pins a database.
var PinOrbitDB = operation.Op[api.OrbitDBRequest, api.OrbitDB]{
	Method: "POST", Path: "/orbitdb/{manifest}", Scope: api.ScopePin, Reach: route.OneNamespace,
	Summary: "Pins the OrbitDB database whose address is this path, or adds heads to it. It verifies the new entries, and " +
		"responds once they have their minimum number of replicas. Options that it omits stay as they are.",
	Errors: route.WithCodes(route.AllocateErrors, api.CodeNotFound, api.CodeUnsupported, api.CodeTooLarge, api.CodeRateLimited, api.CodeUnavailable), Example: "head=zdpuAwr2JfE9TNMoXwupvsssCzemc3g8MTKRfVTG7ZS5gH6md",
	Strict: true, // a head in a body or a repeated parameter would be lost unnoticed
	Params: param.List[api.OrbitDBRequest]{
		param.Path("manifest", manifest, func(r *api.OrbitDBRequest) *api.Cid { return &r.Manifest }),
		param.Query("head", heads, func(r *api.OrbitDBRequest) *[]api.Cid { return &r.Heads },
			"CIDs of the entries to keep with their ancestors; at most 200"),
		param.Query("access-head", heads, func(r *api.OrbitDBRequest) *[]api.Cid { return &r.AccessHeads },
			"the same for the database of an access controller of the type `orbitdb`"),
		param.Within(func(r *api.OrbitDBRequest) *api.PinOptions { return &r.Options },
			unshardedOptions(pinOptions("replication", "replication-min", "replication-max", "origins", "priority", "protect", "require", "avoid", "spread-by"))),
	},
}

// OrbitDBs lists the databases.
var OrbitDBs = operation.List[operation.None, api.OrbitDB]{
	Method: "GET", Path: "/orbitdb", Scope: api.ScopeRead, Reach: route.OneNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the pinned OrbitDB databases.",
}

// OrbitDB returns a database by its manifest.
var OrbitDB = operation.Op[api.Cid, api.OrbitDB]{
	Method: "GET", Path: "/orbitdb/{manifest}", Scope: api.ScopeRead, Reach: route.OneNamespace, Freshness: operation.ReadPoint,
	Summary: "Returns a pinned OrbitDB database with its heads, from which a client can restore it.",
	Errors:  []api.Code{api.CodeNotFound, api.CodeUnavailable, api.CodeUnsupported},
	Params:  param.List[api.Cid]{param.Path("manifest", manifest, param.Whole)},
}

// UnpinOrbitDB unpins the database whose manifest is the request's CID.
var UnpinOrbitDB = operation.Op[api.UnpinRequest, operation.None]{
	Method: "DELETE", Path: "/orbitdb/{manifest}", Scope: api.ScopeUnpin, Reach: route.OneNamespace,
	Summary: "Unpins an OrbitDB database.",
	Errors:  route.WithCodes(route.TargetErrors, api.CodeProtected, api.CodeUnconfirmed),
	Retry:   operation.Removal,
	Params: param.List[api.UnpinRequest]{
		param.Path("manifest", manifest, func(r *api.UnpinRequest) *api.Cid { return &r.Cid }),
		param.Within(param.Whole, UnpinOverrides...),
	},
}
