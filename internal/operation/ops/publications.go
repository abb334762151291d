package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var publicationErrors = route.WithCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeUnsupported)

// Publish publishes a pinset.
var Publish = operation.Op[operation.None, api.Publication]{
	Method: "POST", Path: "/publications", Scope: api.ScopeAdmin, Reach: route.OneNamespace, Audited: true,
	Summary: "Publishes the namespace's pinset under an IPNS name and keeps it current. The CIDs, names, sizes and modes " +
		"of its pins become public; their metadata does not. If it is published already, nothing changes. " +
		"The parameter `namespace` is required, also for `default`.",
	Errors: route.WithCodes(publicationErrors, api.CodeOverQuota), Example: "namespace=default",
	Params: param.List[operation.None]{{Read: func(_ *operation.None, from param.Source) error {
		if from.Query.Get(route.NamespaceParam) == "" {
			return api.Errorf(api.CodeInvalid, "this would make the CIDs and names of all pins in the default namespace public; "+
				"name the namespace to publish, as in namespace=default")
		}
		return nil
	}}},
}

// Publications lists the published pinsets.
var Publications = operation.List[operation.None, api.Publication]{
	Method: "GET", Path: "/publications", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the published pinsets, of which a namespace has at most one.",
}

// Unpublish ends a publication.
var Unpublish = operation.Op[operation.None, operation.None]{
	Method: "DELETE", Path: "/publications", Scope: api.ScopeAdmin, Reach: route.OneNamespace, Audited: true,
	Summary: "Stops publishing the namespace's pinset. Followers keep the last version.",
	Errors:  publicationErrors,
	Retry:   operation.Removal,
}

// Rekey gives a publication another name.
var Rekey = operation.Op[operation.None, api.Publication]{
	Method: "POST", Path: "/publications/rekey", Scope: api.ScopeAdmin, Reach: route.OneNamespace, Audited: true, Strict: true,
	Summary: "Moves the namespace's published pinset to a new IPNS name with a random key, and deletes the old key. " +
		"Followers of the old name keep the last version.",
	Errors: route.WithCodes(publicationErrors, api.CodeOverQuota),
	Retry:  operation.Never,
	Sample: api.Publication{Namespace: sampleName.Namespace, Name: sampleName.Name, Created: sampleName.Created, RandomKey: true},
}
